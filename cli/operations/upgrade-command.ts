import { Option, type Command } from 'commander';
import { does } from '../options/arguments.ts';

export function addUpgradeCommand(program: Command): void {
  program
    .command('upgrade-mysql')
    .description('Upgrade MySQL from 8.4 to 9.7 without downtime')
    .option('--to <mysql>', 'directory of the new MySQL, or its image on Kubernetes')
    .option('--check', 'only check whether the upgrade is possible')
    .option('--replicas-only', 'stop before the switchover, which is the point of no return')
    .addOption(
      new Option('--rollback', 'return the upgraded replicas to the old MySQL').conflicts([
        'to',
        'check',
        'replicasOnly',
      ]),
    )
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./upgrade-mysql.ts')).upgradeMysql));
}
