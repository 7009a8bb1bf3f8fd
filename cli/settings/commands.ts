import { Argument, type Command } from 'commander';
import { does, oneMore, path } from '../options/arguments.ts';

/** Adds the options of every command that reads the configuration. */
export const withSettings = (command: Command): Command =>
  command
    .option('--settings <file>', 'configuration file (default: holdfast.yaml, if it exists)', path)
    .option(
      '--set <path=value>',
      'override a setting, such as edge.cacheSeconds=5; repeatable',
      oneMore,
      [],
    );

/**
 * Lets `--namespace` override the namespace setting, but only when the option is given explicitly.
 */
export const withNamespace = (command: Command): Command =>
  command.hook('preAction', () => {
    const isGiven = command.parent?.getOptionValueSource('namespace') === 'cli';
    command.setOptionValue('hasNamespace', isGiven);
  });

/** Declares the commands that show and apply the configuration. */
export function addConfigCommands(program: Command): void {
  withNamespace(withSettings(program.command('config')))
    .description('Print the settings that a start would use, and their sources')
    .option('--json', 'print JSON')
    .action(does(async () => (await import('./config.ts')).config));
  withSettings(program.command('reload'))
    .description('Apply changed settings to the local stack, without downtime')
    .action(does(async () => (await import('../../platform/local/commands/reload.ts')).reload));
  program
    .command('scale')
    .description('Change the number of processes in a tier, or add MySQL shards')
    .argument(
      '[counts...]',
      'such as web=5 redis=4 sentinel=5 edge=3 reader=1 shards=2; omit them to print the counts',
    )
    .option('--json', 'print the result as JSON')
    .action(does(async () => (await import('../operations/scale.ts')).scale));
  withNamespace(withSettings(program.command('synth')))
    .description('Generate the Kubernetes manifests')
    .option('--out <dir>', 'a new directory, or one that contains only manifests', path, 'dist')
    .option('--live', 'check the changes against the running installation, not the previous output')
    .action(does(async () => (await import('../../charts-ts/main.ts')).synth));
  program
    .command('adopt')
    .description('Print the Helm values of a running installation on Kubernetes')
    .action(does(async () => (await import('./adopt.ts')).adopt));
  withNamespace(withSettings(program.command('monitoring')))
    .description('Print a configuration file for Prometheus or Grafana')
    .addArgument(
      new Argument('<file>', 'alerting rules, scrape configuration or Grafana dashboard').choices([
        'rules',
        'scrape-config',
        'dashboard',
      ]),
    )
    .option('--name <name>', 'namespace label of a local installation (default: local)')
    .action(does(async () => (await import('./monitoring.ts')).monitoring));
}
