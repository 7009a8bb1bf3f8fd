import { InvalidArgumentError, type Command } from 'commander';
import type { Endpoint } from '../../common/mysql/members.ts';
import { LOOPBACK } from '../../common/names.ts';
import { does, path } from '../options/arguments.ts';
import { withSettings } from '../settings/commands.ts';

function gateway(text: string): Endpoint {
  const [, host = '', digits] = /^([\w.-]+):(\d+)$/.exec(text.trim().toLowerCase()) ?? [];
  const port = Number(digits);
  if (port >= 1 && port <= 65_535) return { host: host === 'localhost' ? LOOPBACK : host, port };
  throw new InvalidArgumentError('Expected HOST:PORT, such as db.example.com:3306.');
}

/** Declares `holdfast site`. */
export function addSiteCommands(program: Command): void {
  const site = program
    .command('site')
    .description('Keep a standby site, and move the writes to it');
  site
    .command('invite')
    .description('Allow a standby site, and write the private file that creates it')
    .argument('<address>', "HOST:PORT of the standby's gateway", gateway)
    .requiredOption('--out <file>', 'new file for the passwords and the certificate', path)
    .action(does(async () => (await import('./site.ts')).invite));
  withSettings(site.command('join'))
    .description('Prepare a new data directory or namespace as a standby')
    .argument('<file>', 'the file from holdfast site invite', path)
    .option(
      '--source <address>',
      "HOST:PORT of the source's gateway (default: from the file)",
      gateway,
    )
    .action(does(async () => (await import('./site.ts')).join));
  site
    .command('address')
    .description('Change the address at which this site reaches the other')
    .argument('<address>', "HOST:PORT of the other site's gateway", gateway)
    .action(does(async () => (await import('./site.ts')).address));
  site
    .command('switch')
    .description('Hand the writes to the standby without loss, and become its standby')
    .action(does(async () => (await import('./site.ts')).switchSites));
  site
    .command('promote')
    .description('Make this standby writable after the other site is lost')
    .requiredOption('--accept-loss', 'accept that its latest transactions may be lost')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./site.ts')).promote));
  site
    .command('rejoin')
    .description('Replace the data of a diverged site with that of the writable one')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action(does(async () => (await import('./site.ts')).rejoin));
  site
    .command('remove')
    .description('Forget the standby site, and revoke its access')
    .action(does(async () => (await import('./site.ts')).remove));
}
