/*
 * The `holdfast` command line. compat/ translates the syntax of earlier releases, and program.ts
 * declares and runs the commands. The handlers are in operations/ (status, failover, backups,
 * scaling), database/ (databases, accounts, import), data/migrate/, settings/, dashboard/ and seed/.
 * options/ parses arguments and provides shell completion.
 */

import { runWithAliases } from './compat/run.ts';

void runWithAliases(process.argv.slice(2));
