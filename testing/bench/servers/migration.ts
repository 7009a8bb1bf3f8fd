import type { Stack } from '../../../drills/stack/stack.ts';
import { OwnStack } from '../../../drills/stack/temporary-stack.ts';
import { type PlainServer, startPlainServer } from '../../harness/stock-server.ts';
import type { BenchContext } from '../rounds.ts';
import { runHoldfast } from './cli.ts';

const PASSWORD = 'migration';
/** These options speed up loading data into the source, which is not measured. */
const SOURCE_OPTIONS = ['--innodb-doublewrite=OFF', '--innodb-redo-log-capacity=1G'];

export interface Setup extends BenchContext {
  readonly stack: Stack;
  readonly source: PlainServer;
}

/** Starts a stock server with the account that {@link migrate} uses. */
export async function startSource(): Promise<PlainServer> {
  const source = await startPlainServer({ options: SOURCE_OPTIONS });
  await source.sql(`CREATE USER mover IDENTIFIED BY '${PASSWORD}';
    GRANT ALL ON *.* TO mover WITH GRANT OPTION`);
  return source;
}

/** Starts a stock source and a stack, which run until `servers` is disposed of. */
export async function startSides(
  context: BenchContext,
  servers: AsyncDisposableStack,
): Promise<Setup> {
  const own = servers.use(await OwnStack.create({ settings: { HOLDFAST_DATABASE_ONLY: 'true' } }));
  const source = servers.use(await startSource());
  return { ...context, source, stack: await own.start(context.signal) };
}

export const migrate = ({ stack, signal }: Setup, ...args: readonly string[]): Promise<void> =>
  runHoldfast(['--data', stack.dataDir, 'migrate', ...args], signal, {
    HOLDFAST_SOURCE_PASSWORD: PASSWORD,
  });

export const urlOf = ({ source }: Setup, database: string): string =>
  `mysql://mover@127.0.0.1:${source.port}/${database}`;
