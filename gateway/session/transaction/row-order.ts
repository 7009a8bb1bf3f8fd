import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../../../common/mysql-client/connections/connections.ts';
import type { Topology } from '../../../common/mysql-client/topology/topology.ts';
import type { Numbering } from '../../decide/schema/numbering.ts';
import { plainStatement } from '../../decide/statements/statement.ts';
import { ConnectionLost, ServerError } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { runOn } from '../../members/primary.ts';
import { COM, ERRNO, HEADER } from '../../protocol/constants.ts';
import { Fields, frame, join, queryPacket, type Packets } from '../../protocol/packets.ts';
import { firstRow, readResponse } from '../../protocol/response.ts';
import { hasOtherSite } from '../../sites/other-site.ts';
import { signal, sqlOf, type Command } from '../commands/command.ts';
import { isTransient } from '../connection/connector.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';

/*
 * When ALTER TABLE adds an AUTO_INCREMENT column, each member numbers the rows in its own storage
 * order. In a table without a primary key, concurrent inserts make that order differ between
 * members. A failover would then change the rows' IDs, so the gateway compares the order first.
 */

const SCAN_MS = 600_000;
const WAIT_S = 10;
const RETRY_MS = 250;
const QUEUE_POLL_MS = 20;
/**
 * Errors of the row order check that do not block the ALTER TABLE. Either the ALTER TABLE will fail
 * with the same error, or it names a temporary table, which the check cannot see.
 */
const NO_TABLE = new Set<number>([
  ERRNO.noDatabase,
  ERRNO.unknownDatabase,
  ERRNO.syntax,
  ERRNO.noSuchTable,
]);
const NO_PRIVILEGE = new Set<number>([ERRNO.databaseAccessDenied, ERRNO.tableAccessDenied]);

const REMEDY = 'See "Add a key" in replication-limits.md';
const DIFFERENT = signal(
  ERRNO.notSupported,
  '42000',
  `The replicas would number these rows differently. Sort them first. ${REMEDY}`,
);
const UNKNOWN = signal(
  ERRNO.notSupported,
  '42000',
  `Cannot lock and read this keyless table on all members to compare its row order. ${REMEDY}`,
);
const COMMIT: Command = {
  packet: queryPacket('COMMIT AND NO CHAIN NO RELEASE'),
  statement: { ...plainStatement('commit'), reach: 'rows', time: 'running' },
};

const quoting = (column: string): string => `CONCAT('\`', REPLACE(${column}, '\`', '\`\`'), '\`')`;
/** The keyless tables that the account can see: each one's name as SQL, and its plain name. */
const KEYLESS_TABLES = `SELECT CONCAT(${quoting('db')}, '.', ${quoting('name')}), name FROM (
    SELECT table_schema, table_name, 0 FROM information_schema.tables WHERE engine = 'InnoDB'
    UNION ALL SELECT table_schema, table_name, 1 FROM information_schema.columns WHERE column_key = 'PRI'
  ) AS halves (db, name, has_key) WHERE db <> 'mysql' GROUP BY db, name HAVING MAX(has_key) = 0`;

interface Request extends Numbering {
  readonly command: Command;
  /** The words of the command's dynamic SQL. */
  readonly names: ReadonlySet<string>;
}

interface Table {
  readonly sql: Buffer;
  /** Whether the name occurs in the command. Other tables are compared, but not locked. */
  readonly isNamed: boolean;
}

/**
 * Runs a query, and returns the number of its rows and their SHA-256 digest.
 * @throws ServerError, ConnectionLost
 */
async function scan(
  backend: Backend,
  ...sql: readonly (Buffer | string)[]
): Promise<{ rows: number; digest: string }> {
  const hash = createHash('sha256');
  let rows: number | undefined;
  const add = (packets: readonly Buffer[]): void => {
    // Skip the result set's header in the first batch of packets: the column count, the column
    // definitions and an EOF packet.
    const own = packets.slice(
      rows === undefined ? packets.findIndex(([first]) => first === HEADER.eof) + 1 : 0,
    );
    rows = (rows ?? 0) + own.length;
    hash.update(frame(own));
  };
  backend.send([join([COM.query], ...sql)]);
  const { packets, error } = await readResponse(backend, {
    type: COM.query,
    status: 0,
    sink: (part) => add(part.payloads()),
  });
  if (error !== undefined) throw error;
  add(packets.payloads().slice(0, -1));
  return { rows: rows ?? 0, digest: hash.digest('hex') };
}

/**
 * Runs `work` on a new connection with the session's schema and settings, so that table names
 * resolve in the same way.
 */
function inspect<T>(
  { connector, recorder: { state } }: RecoveryCoordinator,
  member: Member,
  work: (backend: Backend) => Promise<T>,
): Promise<T> {
  const prepared = async (backend: Backend): Promise<T> => {
    await backend.queries([
      ...state.restoration(),
      `SET autocommit = 1, lock_wait_timeout = ${WAIT_S}, sql_select_limit = DEFAULT,
        character_set_results = NULL, div_precision_increment = DEFAULT`,
    ]);
    return work(backend);
  };
  return connector.visit(member, prepared, { timeoutMs: SCAN_MS, schema: state.schema });
}

/** Returns the keyless tables among those that a command may number. */
async function keylessTables(
  backend: Backend,
  { tables, isAny, isInAnySchema, names, command }: Request,
): Promise<readonly Table[]> {
  const found = new Map<string, Table>();
  const written = tables.join().toLowerCase();
  // A name with other characters may be spelled differently in the command.
  const isMeant = (name: string): boolean => isAny || /\W/.test(name) || written.includes(name);
  if (isAny || isInAnySchema === true)
    for (const row of (await backend.query(KEYLESS_TABLES)).packets.payloads().slice(4, -1)) {
      const fields = new Fields(row);
      const [sql, name] = [fields.string(), fields.string().toString('latin1').toLowerCase()];
      const isNamed = names.has(name) || command.statement?.names.has(name) === true;
      if (isMeant(name)) found.set(sql.toString('latin1'), { sql, isNamed });
    }
  for (const sql of tables) {
    const keys = await scan(backend, 'SHOW COLUMNS FROM ', sql, " WHERE `Key` = 'PRI'").catch(
      (error: unknown) => {
        if (!(error instanceof ServerError && NO_TABLE.has(error.errno))) throw error;
      },
    );
    if (keys?.rows === 0) found.set(sql.toString('latin1'), { sql, isNamed: true });
  }
  return [...found.values()];
}

/**
 * Blocks writes to the tables that a command names, so that their order cannot change between the
 * comparison and the ALTER TABLE. Without the LOCK TABLES privilege, writes continue.
 */
async function blockWrites(backend: Backend, tables: readonly Table[]): Promise<void> {
  const locks = tables.flatMap(({ sql, isNamed }, at) =>
    isNamed ? [',', sql, ` t${at} READ`] : [],
  );
  if (locks.length === 0) return;
  backend.send([join([COM.query], 'LOCK TABLES ', ...locks.slice(1))]);
  const { error } = await readResponse(backend, { type: COM.query, status: 0 });
  if (error !== undefined && !NO_PRIVILEGE.has(error.errno)) throw error;
}

/** The members of a standby site have storage orders of their own, which cannot be read from here. */
async function hasUnknownOrders(topology: Topology): Promise<boolean> {
  const primary = topology.primary();
  if (primary === undefined) throw new ConnectionLost();
  return hasOtherSite((sql) => runOn(topology, primary, sql)).catch((cause: unknown) => {
    throw new ConnectionLost('Looking for a standby site failed', { cause });
  });
}

/**
 * Whether the running members store a table's rows in the same order. The operator compares a
 * replica that is down when it returns, and prefers the other one in a failover until then.
 * @throws ServerError
 * @throws ConnectionLost if no replica runs, or one lags
 */
async function hasOneOrder(coordinator: RecoveryCoordinator, { sql }: Table): Promise<boolean> {
  const rowsOf = (backend: Backend): ReturnType<typeof scan> =>
    scan(backend, 'SELECT * FROM ', sql, ' USE INDEX ()');
  const expected = await inspect(coordinator, coordinator.link.backend.member, async (backend) => {
    const scanned = await rowsOf(backend);
    return { ...scanned, executed: firstRow(await backend.query('SELECT @@gtid_executed'))[0] };
  });
  if (expected.rows < 2) return true;
  const { topology } = coordinator.connector.context;
  if (await hasUnknownOrders(topology)) return false;
  await topology.refresh();
  const replicas = topology.replicas();
  if (replicas.length === 0) throw new ConnectionLost();
  const isSame = async (backend: Backend): Promise<boolean> => {
    const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${expected.executed}', ${WAIT_S})`;
    if (firstRow(await backend.query(wait))[0] !== '0') throw new ConnectionLost();
    return (await rowsOf(backend)).digest === expected.digest;
  };
  const matches = replicas.map(({ member }) =>
    // Convert every error to ConnectionLost, so that the check is retried. Even a login error may
    // be temporary, because a lagging replica may not have the client's account or database yet.
    inspect(coordinator, member, isSame).catch((cause: unknown) => {
      throw new ConnectionLost(`Reading from ${member.name} failed`, { cause });
    }),
  );
  return (await Promise.all(matches)).every(Boolean);
}

/**
 * Waits until a session waits for a metadata lock. Writers then queue behind its ALTER TABLE, which
 * needs the lock of {@link blockWrites} to be released.
 */
async function untilQueued(backend: Backend, connectionId: number): Promise<void> {
  const running = `SELECT 1 FROM performance_schema.processlist
    WHERE id = ${connectionId} AND NOT state <=> 'Waiting for table metadata lock'`;
  while ((await scan(backend, running)).rows > 0) await sleep(QUEUE_POLL_MS);
}

/** Parses a statement without running it. @returns the error number, if any */
async function parse(backend: Backend, command: Command): Promise<number | undefined> {
  backend.send([join([COM.prepare], sqlOf(command))]);
  return (await readResponse(backend, { type: COM.prepare, status: 0 })).error?.errno;
}

/** A response that is already on its way, so that the command must not be attempted again. */
interface Started {
  readonly packets: Promise<Packets>;
}

async function attempt(
  coordinator: RecoveryCoordinator,
  backend: Backend,
  request: Request,
  run: () => Promise<Packets>,
): Promise<Started> {
  const tables = await keylessTables(backend, request);
  if (tables.length === 0) return { packets: run() };
  // The session's own uncommitted rows must be compared too. DDL commits them once it is parsed.
  if (coordinator.recorder.state.isInTransaction && request.command.statement?.kind === 'ddl') {
    const errno = await parse(backend, request.command);
    if (errno === ERRNO.syntax) return { packets: run() };
    if (errno !== undefined) return { packets: coordinator.serve(UNKNOWN) };
    const packets = coordinator.serve(COMMIT);
    if ((await packets.catch(() => undefined))?.firstByte !== HEADER.ok) return { packets };
  }
  await blockWrites(backend, tables);
  for (const table of tables)
    if (!(await hasOneOrder(coordinator, table))) return { packets: coordinator.serve(DIFFERENT) };
  if (backend.isClosed) throw new ConnectionLost();
  const { connectionId } = coordinator.link.backend;
  const packets = run();
  await Promise.race([packets, untilQueued(backend, connectionId)]).catch(() => undefined);
  return { packets };
}

/**
 * Runs a command if all members would assign the same AUTO_INCREMENT values to the rows of the
 * tables that it may number. Otherwise responds with error 1235.
 * @param run runs the command
 * @throws the same errors as {@link RecoveryCoordinator.serve}
 */
export async function runInOneOrder(
  coordinator: RecoveryCoordinator,
  request: Request,
  run: () => Promise<Packets>,
): Promise<Packets> {
  const endsAt = performance.now() + coordinator.connector.context.holdMs;
  while (performance.now() < endsAt) {
    await coordinator.settled();
    let started: Started;
    try {
      started = await inspect(coordinator, coordinator.link.backend.member, (backend) =>
        // Closing releases the lock without waiting for a primary that may be frozen.
        attempt(coordinator, backend, request, run).finally(() => backend.destroy()),
      );
    } catch (error) {
      if (!isTransient(error)) break;
      await sleep(RETRY_MS);
      continue;
    }
    return started.packets;
  }
  return coordinator.serve(UNKNOWN);
}
