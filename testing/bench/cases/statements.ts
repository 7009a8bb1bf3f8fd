import { median, medianRatio } from '../../../common/values/median.ts';
import type { SqlSession } from '../../../drills/harness/sql.ts';
import { holdfast } from '../peers/holdfast.ts';
import { rowOf, type Row } from '../results.ts';
import { inRounds, type BenchContext, type Case } from '../rounds.ts';
import { connectApplication, type Login } from '../servers/application.ts';

const SCHEMA = [
  'CREATE TABLE IF NOT EXISTS item (id INT PRIMARY KEY, n INT NOT NULL)',
  'CREATE TABLE IF NOT EXISTS entry (id BIGINT AUTO_INCREMENT PRIMARY KEY, n INT)',
  'REPLACE INTO item VALUES (1, 0), (2, 0), (3, 0)',
  'CREATE PROCEDURE IF NOT EXISTS find() SELECT n FROM item WHERE id = 1',
  'CREATE FUNCTION IF NOT EXISTS twice(n INT) RETURNS INT DETERMINISTIC RETURN 2 * n',
];
const SELECT = 'SELECT n FROM item WHERE id = 1';
const UPDATE = 'UPDATE item SET n = n + 1 WHERE id = 2';
const INSERT = 'INSERT INTO entry (n) VALUES (1)';

/** The statements that the gateway tells apart, each with those that undo its effect. */
const KINDS: Readonly<Record<string, readonly string[]>> = {
  SELECT: [SELECT],
  INSERT: [INSERT],
  UPDATE: [UPDATE],
  'a transaction that reads': ['BEGIN', SELECT, SELECT, 'COMMIT'],
  'a transaction that writes': ['BEGIN', SELECT, UPDATE, INSERT, 'COMMIT'],
  'a savepoint': ['BEGIN', 'SAVEPOINT s', SELECT, 'ROLLBACK TO s', 'ROLLBACK'],
  'SET of a system variable': ["SET time_zone = '+00:00'"],
  'SET NAMES': ['SET NAMES utf8mb4'],
  'SET @v': ['SET @v = 1'],
  'SELECT INTO @v': [`${SELECT} INTO @v`],
  CALL: ['CALL find()'],
  'a stored function': ['SELECT twice(2)'],
  GET_LOCK: ["SELECT GET_LOCK('l', 0)", "SELECT RELEASE_LOCK('l')"],
  'a temporary table': ['CREATE TEMPORARY TABLE t (n INT)', 'TABLE t', 'DROP TEMPORARY TABLE t'],
  PREPARE: [`PREPARE s FROM '${SELECT}'`, 'EXECUTE s', 'DEALLOCATE PREPARE s'],
  'LOCK TABLES': ['LOCK TABLES item READ', SELECT, 'UNLOCK TABLES'],
  'SHOW WARNINGS': ["SELECT CAST('x' AS SIGNED)", 'SHOW WARNINGS'],
  'FOUND_ROWS()': ['SELECT SQL_CALC_FOUND_ROWS n FROM item LIMIT 1', 'SELECT FOUND_ROWS()'],
  'ROW_COUNT()': [UPDATE, 'SELECT ROW_COUNT()'],
  'LAST_INSERT_ID()': [INSERT, 'SELECT LAST_INSERT_ID()'],
  DDL: ['CREATE TABLE brief (id INT PRIMARY KEY)', 'DROP TABLE brief'],
};
/** The statements that MySQL cannot prepare. */
const TEXT_ONLY =
  /^(?:BEGIN|SAVEPOINT|ROLLBACK|PREPARE|EXECUTE|DEALLOCATE|LOCK|UNLOCK|SHOW WARNINGS)\b/;
const VARIABLE_COUNTS = [250, 5000];
/** Each kind runs for this share of `--seconds`. */
const SHARE = 1 / 40;

/** Uses a new session, and returns the time of one operation in µs. */
type Measure = (session: SqlSession) => Promise<number>;

const repeating =
  (statements: readonly string[], isBinary: boolean, durationMs: number): Measure =>
  async (session) => {
    const times: number[] = [];
    for (const endsAt = performance.now() + durationMs; performance.now() < endsAt;) {
      const beganAt = performance.now();
      for (const sql of statements)
        await (isBinary && !TEXT_ONLY.test(sql) ? session.execute(sql) : session.query(sql));
      times.push(1000 * (performance.now() - beganAt));
    }
    return median(times);
  };

const settingVariables =
  (count: number): Measure =>
  async (session) => {
    const beganAt = performance.now();
    for (let index = 0; index < count; index += 1) await session.query(`SET @v${index} = ${index}`);
    return (1000 * (performance.now() - beganAt)) / count;
  };

async function run(context: BenchContext): Promise<readonly Row[]> {
  const { healthy, password } = await holdfast(context.testBed);
  const { primary, endpoint } = await healthy();
  const sides = [
    { what: 'gateway', port: endpoint.port, password },
    { what: 'direct', port: primary.port, password },
  ] as const;
  const on = async (login: Login, measure: Measure): Promise<number> => {
    context.signal.throwIfAborted();
    using session = await connectApplication(login);
    return await measure(session);
  };
  {
    using session = await connectApplication(sides[0]);
    for (const sql of SCHEMA) await session.query(sql);
  }
  const durationMs = 1000 * context.seconds * SHARE;
  const subjects = [
    ...[false, true].flatMap((isBinary) =>
      Object.entries(KINDS).map(([kind, statements]) => ({
        what: `${kind}, ${isBinary ? 'binary' : 'text'}`,
        measure: repeating(statements, isBinary, durationMs),
      })),
    ),
    ...VARIABLE_COUNTS.map((count) => ({
      what: `each of ${count.toLocaleString('en')} user variables, text`,
      measure: settingVariables(count),
    })),
  ];
  context.say('warming up');
  for (const _ of endpoint.pids)
    await on(sides[0], repeating([SELECT, 'SET @v = 1'], false, 8 * durationMs));

  const rows: Row[] = [];
  let limit: number | undefined;
  for (const { what, measure } of subjects) {
    context.say(what);
    const quietly = { ...context, say: (): void => undefined };
    const [through = [], direct = []] = await inRounds(sides, quietly, (side) => on(side, measure));
    const target = limit === undefined ? {} : { target: ['≤', limit] as const };
    rows.push(rowOf(what, 'µs', through, { what: 'direct', values: direct, ...target }));
    limit ??= Number((2 * medianRatio(through, direct)).toFixed(1));
  }
  return rows;
}

export const statements: Case = {
  name: 'gateway-statements',
  says: 'the time of each kind of statement, 1 client, against a direct connection; the target is twice the ratio of a plain SELECT',
  run,
};
