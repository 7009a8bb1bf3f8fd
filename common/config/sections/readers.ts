import type { Static } from '@sinclair/typebox';
import { READER_USER } from '../../names.ts';
import { integer, resources, section, type Platform, type Violation } from '../kinds.ts';
import { MYSQLD_MIB } from '../memory.ts';
import { mebibytes } from '../quantity.ts';
import type { AccountDeclaration } from './accounts.ts';
import { storage } from './storage.ts';

export const MAX_READERS = 9;
/** The offset of the readers' shared port from `local.basePort`. */
export const READER_PORT_OFFSET = 77;
/** A restarted reader fetches its delayed transactions again, and members keep them for three days. */
const MAX_DELAY_S = 2 * 86_400;
/** The memory of the process that runs a reader's mysqld. */
export const READER_AGENT_MIB = 128;

/** `readers`: replicas outside the quorum. */
export const readers = section({
  replicas: integer(0, [0, MAX_READERS], {
    description:
      'Number of [readers](../guides/readers.md): read-only copies of shard 0 that take no part in commits or failovers.',
  }),
  delaySeconds: integer(0, [0, MAX_DELAY_S], {
    description: 'How long the readers wait before they apply a transaction, seconds.',
  }),
  bufferPoolMiB: integer(128, [32, 1_048_576], {
    description: "Size of a reader's InnoDB buffer pool, MiB.",
    localDefault: 96,
  }),
  storage: storage('2Gi', "a reader's data and relay logs"),
  resources: resources('a reader container', '100m', '896Mi'),
});

/** The settings that this section's functions read. */
interface Settings {
  readonly readers: Static<typeof readers>;
  readonly accounts: readonly AccountDeclaration[];
  readonly gateway: { readonly replicas: number };
}

export const READER_ACCOUNT: AccountDeclaration = {
  name: READER_USER,
  role: 'cdc',
  databases: [],
  shard: 0,
};

/** The accounts that the settings declare, and that of the readers. */
export const declaredAccounts = ({ accounts, readers }: Settings): readonly AccountDeclaration[] =>
  readers.replicas === 0 ? accounts : [...accounts, READER_ACCOUNT];

export function* readerViolations(settings: Settings, platform: Platform): Generator<Violation> {
  const { replicas, bufferPoolMiB, resources } = settings.readers;
  if (replicas === 0) return;
  if (settings.gateway.replicas === 0)
    yield ['readers.replicas', 'readers replicate through the gateway: set gateway.replicas to 2'];
  if (platform === 'local' && process.platform !== 'linux')
    yield ['readers.replicas', 'a local stack can run readers only on Linux: set it to 0'];
  const neededMiB = bufferPoolMiB + MYSQLD_MIB + READER_AGENT_MIB;
  if (platform === 'kubernetes' && neededMiB > mebibytes(resources.memory))
    yield [
      'readers.bufferPoolMiB',
      `${bufferPoolMiB} does not fit into readers.resources.memory (${resources.memory}): set that to at least ${neededMiB}Mi`,
    ];
}
