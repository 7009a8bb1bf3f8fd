import { EVENT } from '../../../common/binlog/format.ts';
import { type GtidEvent, gtidOf } from '../../../common/binlog/gtid-event.ts';
import { holds } from '../../../common/binlog/reader.ts';
import { typeOf } from '../../../common/binlog/stream-events.ts';
import { EMPTY_GTID_SET, type GtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { literal } from '../../../common/sql/quote.ts';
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
  /** The Format_description event of the binary log file that these changes come from. */
  readonly format: Buffer;
  /**
   * The binary log file position after these changes. Set only if the server being read has no
   * GTIDs.
   */
  readonly end: FilePosition | undefined;
  /** Whether this is a heartbeat that shows that the server has nothing more to send. */
  readonly isIdle: boolean;
}

/**
 * Streams the transactions that the server `origin` commits after the position `from`. The stream
 * never ends on its own, and yields heartbeats while the server is idle.
 */
export async function* stream(
  { origin, databases }: Direction,
  from: MigrationPosition,
  signal: AbortSignal,
): AsyncGenerator<StreamedPart> {
  using reader = await MigrationSession.open(origin, signal);
  using witness = await MigrationSession.open(origin, signal);
  // A heartbeat normally means that the stream has caught up. But the server also sends heartbeats
  // while it searches its binary log for the first transaction to send. So ignore heartbeats until
  // that transaction arrives.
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
    // With GTIDs, wait until the sending server has committed the transaction. Until then, a
    // failover of that server could undo the transaction. Nothing else can undo a transaction in
    // the binary log. Without GTIDs, a failover ends the migration anyway, so waiting would not
    // help.
    if (from.kind === 'gtid' && part.transaction && !holds(committed, part.transaction))
      committed = await untilCommitted(witness, part.transaction);
    if (part.transaction) isSearching = false;
    yield { ...part, format, end, isIdle: isHeartbeat(event) && !part.transaction && !isSearching };
  }
}

/**
 * Waits until the origin server has committed a transaction. The binary log stream can deliver a
 * transaction that is still waiting for its semisync acknowledgment, and a failover can undo such a
 * transaction.
 * @returns the origin's executed GTID set
 */
async function untilCommitted(origin: MigrationSession, transaction: GtidEvent): Promise<GtidSet> {
  const { kind } = origin.server;
  const gtid = gtidOf(transaction);
  await origin.query(`DO WAIT_FOR_EXECUTED_GTID_SET(${literal(gtid)}, ${COMMIT_TIMEOUT_SECONDS})`);
  const executed = parseGtidSet((await origin.value('SELECT @@global.gtid_executed')) ?? '');
  // When reading from the holdfast cluster, check that the member is still the primary after the
  // wait. Skip this check for an external server, which is allowed to be a read-only replica.
  if (kind === 'cluster') await origin.confirm();
  if (holds(executed, transaction)) return executed;
  throw new Unavailable(`The commit of ${gtid} on the ${kind} is waiting for an acknowledgment`);
}
