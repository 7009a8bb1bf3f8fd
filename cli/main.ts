/*
 * The `holdfast` command line. program.ts assembles and runs the commands. They are defined in
 * operations/ (status, failover, backups, scaling), database/ (databases, accounts, import),
 * migrate/, restore/, settings/, dashboard/ and seed/. options/ parses arguments and provides shell
 * completion.
 */

import { run } from './program.ts';

void run(process.argv.slice(2));
