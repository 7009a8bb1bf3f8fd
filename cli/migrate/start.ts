import { EXIT, UsageError, type Where } from '../../common/terminal/command.ts';
import { requestStart } from '../../platform/maintenance/migrate/request.ts';
import { readCaFile } from './files.ts';
import { accountPasswordsOf, passwordInArguments, passwordOf } from './password.ts';
import { parseSource, splitNames } from './source.ts';
import { detachOnInterrupt, targetAt, type Target } from './target.ts';
import { untilCaughtUp } from './watch.ts';

interface SourceOptions extends Where {
  readonly databases?: readonly string[];
  readonly wayBack?: boolean;
  readonly passwordFile?: string;
  readonly caFile?: string;
  readonly accountPassword?: readonly string[];
  readonly password?: unknown;
}

async function request(
  step: 'check' | 'start',
  options: SourceOptions,
  source: string,
): Promise<Target> {
  if (options.password !== undefined) throw passwordInArguments();
  const { databases: inUrl, ...account } = parseSource(source);
  const databases = [...inUrl, ...(options.databases ?? []).flatMap(splitNames)];
  if (databases.length === 0)
    throw new UsageError('Name the databases to migrate, in the URL or with --databases.');
  const tls = options.caFile === undefined ? {} : { ca: readCaFile(options.caFile) };
  const target = await targetAt(options);
  const password = await passwordOf(`${account.user}@${account.host}`, options.passwordFile);
  const accountPasswords = await accountPasswordsOf(options.accountPassword ?? []);
  const login = { ...account, password, ...tls, accountPasswords };
  const wanted = { step, shard: target.shard, databases, wayBack: options.wayBack === true };
  if (step === 'start') detachOnInterrupt(target, 'migration');
  target.show(await requestStart(target, wanted, login, target.show));
  return target;
}

/**
 * `holdfast migrate check`: reports anything that would prevent a migration from the source server.
 */
export async function check(options: SourceOptions, source: string): Promise<number> {
  await request('check', options, source);
  return EXIT.ok;
}

/**
 * `holdfast migrate start`: starts a migration, and waits until the copy has caught up with the
 * source server.
 */
export async function start(options: SourceOptions, source: string): Promise<number> {
  const target = await request('start', options, source);
  const { phase } = await untilCaughtUp(target);
  target.show(
    phase === 'promoted'
      ? 'The cutover is already done. Next: npx holdfast migrate finish'
      : 'The copy has caught up, and keeps following the source. Next: npx holdfast migrate cutover',
  );
  return EXIT.ok;
}
