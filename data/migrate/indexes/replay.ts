import { randomUUID } from 'node:crypto';
import { qualified, quoted } from '../../../common/sql/quote.ts';
import type { Ddl } from '../ddl/classify.ts';
import { ddlAhead } from '../ddl/upcoming-statements.ts';
import { Rejected } from '../errors.ts';
import type { MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { loggedSince } from '../stream/logged-events.ts';
import { foreignKeysOf, type Index, indexesOf } from './catalog.ts';
import { covers, isAmong, planIndexes } from './plan.ts';
import { alterIndexes, noteDrift } from './reconcile.ts';

/* Replays DDL on a table whose implicit indexes may differ between the servers: see reconcile.ts. */

const ER_DUP_KEYNAME = 1061;
const ER_CANT_DROP_FIELD_OR_KEY = 1091;
const ER_KEY_DOES_NOT_EXIST = 1176;
const ER_DROP_INDEX_FK = 1553;
/** A table has at most this many indexes, and each repair concerns one. */
const MAX_REPAIRS = 64;

interface Context {
  readonly origin: Server;
  /** The origin's position before the statement. */
  readonly position: MigrationPosition;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

const spareName = (): string => `holdfast_${randomUUID().slice(0, 8)}`;

const changesIndexes = ({ action, tail }: Ddl): boolean =>
  action.endsWith('INDEX') ||
  (action === 'ALTER TABLE' &&
    tail.some(({ word }) => /^(?:INDEX|KEY|UNIQUE|REFERENCES)$/.test(word)));

/** The names, in lowercase, that follow the given words, unless `except` precedes those. */
function namesAfter(
  { statement, head, tail }: Ddl,
  words: RegExp,
  except?: string,
): readonly string[] {
  return [...head, ...tail]
    .filter(
      (_, at, tokens) => words.test(tokens[at - 1]?.word ?? '') && tokens[at - 2]?.word !== except,
    )
    .map((token) => statement.nameOf(token).toLowerCase());
}

/** The ALTER TABLE clauses that remove the obstacle to a statement that the origin has accepted. */
async function repairOf(
  session: MigrationSession,
  ddl: Ddl,
  { errno, message }: Rejected,
): Promise<readonly string[]> {
  const isBlamed = (name: string): boolean =>
    message.toLowerCase().includes(`'${name.toLowerCase()}'`);
  const indexes = await indexesOf(session, ddl.target);
  const blamed = indexes.find(({ name }) => isBlamed(name));
  if (errno === ER_DUP_KEYNAME && blamed)
    return [`RENAME INDEX ${quoted(blamed.name)} TO ${spareName()}`];
  if (errno === ER_DROP_INDEX_FK && blamed)
    return (await foreignKeysOf(session, ddl.target))
      .filter((columns) => covers(blamed, columns))
      .map((columns) => `ADD INDEX ${spareName()} (${columns.join(', ')})`);
  if (errno !== ER_CANT_DROP_FIELD_OR_KEY && errno !== ER_KEY_DOES_NOT_EXIST) return [];
  // The statement drops, renames or hides a missing index. Any nonunique index can stand in for it.
  const missing = namesAfter(ddl, /^(?:INDEX|KEY)$/, 'FOREIGN').find(isBlamed);
  const [part] = (indexes.find(({ isPlain }) => isPlain) ?? indexes[0])?.parts ?? [];
  return missing && part ? [`ADD INDEX ${quoted(missing)} (${part})`] : [];
}

/**
 * Keeps the statement from dropping an index that the origin still has, which would come back in
 * another place of the table's definition. RENAME INDEX makes an index explicit.
 */
async function protectionOf(
  session: MigrationSession,
  ddl: Ddl,
  foreignKeys: readonly (readonly string[])[],
  wanted: readonly Index[],
): Promise<readonly string[]> {
  // The cluster's copied indexes are explicit already.
  if (session.server.kind === 'cluster') return [];
  const addsKey = ddl.tail.some(({ word }) => word === 'REFERENCES');
  const leading = new Set(namesAfter(ddl, /^\($/).map(quoted));
  return (await indexesOf(session, ddl.target))
    .filter((index) => index.isPlain && isAmong(index, wanted) && leading.has(index.parts[0] ?? ''))
    .filter(
      ({ parts }) => addsKey || foreignKeys.some((columns) => columns.join() === parts.join()),
    )
    .map(({ name }) => `RENAME INDEX ${quoted(name)} TO ${quoted(name)}`);
}

async function isLastDdl(session: MigrationSession, ddl: Ddl, context: Context): Promise<boolean> {
  const events = loggedSince(context.origin, context.position, context.signal);
  let count = 0;
  for await (const { names } of ddlAhead(events, ddl.statement.scope, session)) {
    if (names.has(ddl.target.name.toLowerCase())) count += 1;
    if (count > 1) return false;
  }
  return true;
}

/** Reads the origin's current indexes. Undefined if the table is locked or no longer exists. */
async function indexesOnOrigin(
  { target }: Ddl,
  { origin, signal }: Context,
): Promise<readonly Index[] | undefined> {
  using session = await MigrationSession.open(origin, signal);
  try {
    // Without GTIDs, a statement can arrive before it has committed. It locks the table until then.
    await session.query('SET lock_wait_timeout = 1');
    await session.query(`SELECT 1 FROM ${qualified(target.database, target.name)} LIMIT 0`);
    return await indexesOf(session, target);
  } catch (error) {
    if (error instanceof Rejected) return undefined;
    throw error;
  }
}

/**
 * Runs `execute`, which replays the statement, and corrects the table's indexes unless the origin
 * has changed the table again. What remains is corrected by later DDL or by the next verification.
 */
export async function withImplicitIndexes(
  session: MigrationSession,
  ddl: Ddl,
  context: Context,
  execute: () => Promise<void>,
): Promise<void> {
  if (!changesIndexes(ddl)) return execute();
  const path = qualified(ddl.target.database, ddl.target.name);
  const alter = (clauses: readonly string[]): Promise<boolean> =>
    alterIndexes(session, path, clauses, context.log);
  const wanted = await indexesOnOrigin(ddl, context);
  const foreignKeys = await foreignKeysOf(session, ddl.target);
  let hasDrifted = foreignKeys.length > 0;
  if (hasDrifted) await noteDrift(session, path);
  await alter(await protectionOf(session, ddl, foreignKeys, wanted ?? []));

  for (let repairs = 0; ; repairs += 1) {
    try {
      await execute();
      break;
    } catch (error) {
      if (!(error instanceof Rejected) || repairs === MAX_REPAIRS) throw error;
      const clauses = await repairOf(session, ddl, error);
      if (clauses.length > 0) await noteDrift(session, path);
      if (!(await alter(clauses))) throw error;
      hasDrifted = true;
    }
  }
  if (wanted === undefined) return;
  const clauses = planIndexes(await indexesOf(session, ddl.target), wanted, hasDrifted);
  if (clauses.length > 0 && (await isLastDdl(session, ddl, context))) await alter(clauses);
}
