/*
 * The `holdfast` command line. program.ts declares and runs the commands. The handlers are in
 * operations/ (status, failover, backups, scaling), database/ (databases, accounts, import),
 * migrate/, restore/, settings/, dashboard/ and seed/. options/ parses arguments and provides shell
 * completion.
 */

import { run } from './program.ts';

void run(process.argv.slice(2));
