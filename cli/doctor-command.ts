import type { Command } from 'commander';
import { does } from './arguments.ts';
import { withSettings } from './config-commands.ts';

/** Declares `holdfast doctor`. */
export function addDoctorCommand(program: Command): void {
  withSettings(program.command('doctor'))
    .description('Check a machine or a cluster, and explain what is broken')
    .option('--json', 'print the result as JSON')
    // Without --namespace, that of the settings is checked: synth would install there.
    .hook('preAction', (command) => {
      command.setOptionValue('hasNamespace', program.getOptionValueSource('namespace') === 'cli');
    })
    .action(does(async () => (await import('./doctor.ts')).doctor));
}
