import { EVENT } from '../../common/binlog/format.ts';
import { type GtidEvent, gtidOf } from '../../common/binlog/gtid-event.ts';
import { holds } from '../../common/binlog/reader.ts';
import { typeOf } from '../../common/binlog/stream-events.ts';
import { EMPTY_GTID_SET, type GtidSet, parseGtidSet } from '../../common/gtid/set.ts';
import { literal } from '../../common/sql/quote.ts';
import { Unavailable } from '../errors.ts';
import { type FilePosition, hasReached, type MigrationPosition } from '../position.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { Assembler, type Part } from './assembler.ts';
import { dump, isHeartbeat } from './dump.ts';
import { positionAfter } from './file-position.ts';
import { checkHistory } from './history.ts';

const COMMIT_TIMEOUT_SECONDS = 3;

export interface StreamedPart extends Part {
  /** The Format_description event of the binary log file that contains this part. */
  readonly format: Buffer;
  /** The file position after this part. Set only if the origin has no GTIDs. */
  readonly end: FilePosition | undefined;
  /** Whether this part is a heartbeat which shows that the origin has nothing more to send. */
  readonly isIdle: boolean;
}

/**
 * Streams the transactions that the origin commits after a position. Never ends on its own, and
 * yields heartbeats while the origin is idle.
 */
export async function* stream(
  { origin, databases }: Direction,
  from: MigrationPosition,
  signal: AbortSignal,
): AsyncGenerator<StreamedPart> {
  using reader = await MigrationSession.open(origin, signal);
  using witness = await MigrationSession.open(origin, signal);
  // Until the first pending transaction arrives, do not treat heartbeats as "caught up": the server
  // also sends them while it searches its log for that transaction.
  let isSearching =
    !hasReached(from, await checkHistory(reader, from, signal)) && from.kind === 'gtid';
  const lowerCaseNames = (await reader.value('SELECT @@lower_case_table_names')) !== '0';
  const assembler = new Assembler({ databases, lowerCaseNames });
  let format: Buffer | undefined;
  let end = from.kind === 'file' ? from : undefined;
  let committed = EMPTY_GTID_SET;
  for await (const event of dump(reader, from)) {
    if (typeOf(event) === EVENT.formatDescription) format = event;
    end &&= positionAfter(end, event);
    const part = assembler.add(event);
    if (part === undefined || format === undefined) continue;
    // With GTIDs, wait until the transaction is committed, since a failover could still undo it.
    // Without GTIDs, a migration cannot continue after a failover anyway, and the server commits
    // everything in its log.
    if (from.kind === 'gtid' && part.transaction && !holds(committed, part.transaction))
      committed = await untilCommitted(witness, part.transaction);
    if (part.transaction) isSearching = false;
    yield { ...part, format, end, isIdle: isHeartbeat(event) && !part.transaction && !isSearching };
  }
}

/**
 * Waits until the origin has committed a transaction. The stream also includes commits that await a
 * semisync acknowledgment, which a failover can undo.
 * @returns the origin's executed GTID set
 */
async function untilCommitted(origin: MigrationSession, transaction: GtidEvent): Promise<GtidSet> {
  const { kind } = origin.server;
  const gtid = gtidOf(transaction);
  await origin.query(`DO WAIT_FOR_EXECUTED_GTID_SET(${literal(gtid)}, ${COMMIT_TIMEOUT_SECONDS})`);
  const executed = parseGtidSet((await origin.value('SELECT @@global.gtid_executed')) ?? '');
  // Check that the cluster's primary has not been demoted meanwhile. An external source is not
  // checked, because it may be a read-only replica.
  if (kind === 'cluster') await origin.confirm();
  if (holds(executed, transaction)) return executed;
  throw new Unavailable(`The commit of ${gtid} on the ${kind} is waiting for an acknowledgment`);
}
