import type { Command } from 'commander';
import { does } from '../options/arguments.ts';
import { withNamespace, withSettings } from '../settings/commands.ts';

/** Declares `holdfast doctor`. */
export function addDoctorCommand(program: Command): void {
  withNamespace(withSettings(program.command('doctor')))
    .description('Check a machine or a cluster, and explain what is broken')
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('./doctor.ts')).doctor));
}
