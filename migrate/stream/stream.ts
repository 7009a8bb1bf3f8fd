import type { GtidEvent } from '../../common/binlog/gtid-event.ts';
import { gtidOf, holds } from '../../common/binlog/reader.ts';
import { EMPTY_GTID_SET, type GtidSet, parseGtidSet } from '../../common/gtid/set.ts';
import { TYPE, typeOf } from '../../gateway/binlog/events.ts';
import { literal } from '../../import/names.ts';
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
  /** The Format_description event of its file. */
  readonly format: Buffer;
  /** Where it ends, if the origin has no GTIDs. */
  readonly end: FilePosition | undefined;
  /** Whether it only reports that the origin has nothing more to send. */
  readonly isIdle: boolean;
}

/**
 * The transactions that the origin has committed after a position. It never ends by itself, and
 * yields heartbeats while there are none.
 */
export async function* stream(
  { origin, databases }: Direction,
  from: MigrationPosition,
  signal: AbortSignal,
): AsyncGenerator<StreamedPart> {
  using reader = await MigrationSession.open(origin, signal);
  using witness = await MigrationSession.open(origin, signal);
  // A server also sends heartbeats while it searches for the first transaction.
  let isSearching =
    !hasReached(from, await checkHistory(reader, from, signal)) && from.kind === 'gtid';
  const lowerCaseNames = (await reader.value('SELECT @@lower_case_table_names')) !== '0';
  const assembler = new Assembler({ databases, lowerCaseNames });
  let format: Buffer | undefined;
  let end = from.kind === 'file' ? from : undefined;
  let committed = EMPTY_GTID_SET;
  for await (const event of dump(reader, from)) {
    if (typeOf(event) === TYPE.formatDescription) format = event;
    end &&= positionAfter(end, event);
    const part = assembler.add(event);
    if (part === undefined || format === undefined) continue;
    // Without GTIDs, only this server can be followed, and it commits whatever its log has.
    if (from.kind === 'gtid' && part.transaction && !holds(committed, part.transaction))
      committed = await untilCommitted(witness, part.transaction);
    if (part.transaction) isSearching = false;
    yield { ...part, format, end, isIdle: isHeartbeat(event) && !part.transaction && !isSearching };
  }
}

/**
 * A server also sends commits that wait for an acknowledgment, which a failover can undo.
 * @returns all that it has committed
 */
async function untilCommitted(origin: MigrationSession, transaction: GtidEvent): Promise<GtidSet> {
  const { kind } = origin.server;
  const gtid = gtidOf(transaction);
  await origin.query(`DO WAIT_FOR_EXECUTED_GTID_SET(${literal(gtid)}, ${COMMIT_TIMEOUT_SECONDS})`);
  const executed = parseGtidSet((await origin.value('SELECT @@global.gtid_executed')) ?? '');
  // A source may be a read-only replica.
  if (kind === 'cluster') await origin.confirm();
  if (holds(executed, transaction)) return executed;
  throw new Unavailable(`The commit of ${gtid} on the ${kind} is waiting for an acknowledgment`);
}
