import type { Random } from '../../../drills/random.ts';
import { CAPABILITY_NAMES } from '../client/login.ts';
import { query, RETRIES, type Script, type Step } from '../script.ts';
import { seedRows, type Schema } from './schema.ts';
import { Sentences } from './sentences.ts';

/** Generates a few related commands that exercise one SQL feature. */
type Feature = (sentences: Sentences) => readonly Step[];

const sequence =
  (...templates: readonly string[]): Feature =>
  (sentences) =>
    sentences.steps(...templates);

const prepared =
  (template: string): Feature =>
  (sentences) => {
    const { random } = sentences;
    const name = sentences.statementName();
    const executions = Array.from({ length: random.whole(1, 2) }, (): Step => {
      const values = [random.pick(['a', 'p', 'k', "'", 'ß']), random.pick([1, 2, 5, '3', null])];
      return { kind: 'execute', name, values };
    });
    const close: Step[] = random.chance(0.3) ? [{ kind: 'close', name }] : [];
    return [{ kind: 'prepare', name, sql: sentences.sql(template) }, ...executions, ...close];
  };

/**
 * Converts text queries to prepared statements (the binary protocol), which are all prepared before
 * the first one runs.
 */
function binary(sentences: Sentences, steps: readonly Step[]): readonly Step[] {
  const preparations: Step[] = [];
  const executions = steps.map((step): Step => {
    const sql = step.kind === 'query' ? step.statements.join('; ') : undefined;
    if (sql === undefined) return step;
    const name = sentences.statementName();
    preparations.push({ kind: 'prepare', name, sql });
    return { kind: 'execute', name, values: [] };
  });
  return [...preparations, ...executions];
}

const several =
  (template: string): Feature =>
  (sentences) => [
    query(...Array.from({ length: sentences.random.whole(2, 3) }, () => sentences.sql(template))),
  ];

const snapshot: Feature = (sentences) => [
  ...sentences.steps('START TRANSACTION WITH~CONSISTENT SNAPSHOT'),
  { kind: 'other', sql: sentences.sql('UPDATE <first> SET <n> = <n> + 1') },
  ...sentences.steps('SELECT * FROM <first> <order>', '<end>'),
];

/**
 * A transaction that reads `UUID()` and then uses a savepoint. The gateway cannot replay the
 * transaction, because `UUID()` would return a different value.
 */
const DOOMED = sequence(
  '{<begin>|<set>autocommit = 0}',
  'SELECT UUID() AS volatile, COUNT(*) FROM <table>',
  'SAVEPOINT nested',
  '{<write>|<insert>|<insert>|<read>}',
  '<ignorable>',
  '{RELEASE|RELEASE|ROLLBACK TO}~SAVEPOINT nested',
  '{<ignorable>|<ignorable>|<read>|<control>}',
  '{<write>|<write>|<read>}',
  '{COMMIT|COMMIT|<end>|<implicitCommit>|<set>autocommit = 1}',
);

const WRITE = sequence('<write>');
const READS = [sequence('<read>'), prepared('<preparedRead>')];
const DML = [
  WRITE,
  WRITE,
  WRITE,
  WRITE,
  ...READS,
  sequence('<lockingRead>'),
  prepared('<preparedWrite>'),
];
const DDL = sequence('<create>', 'INSERT INTO <spare> (k, <n>) VALUES <row>', '<alter>');
const SETTING = sequence('<setting>');

const CLOCK = sequence('SET @t = UTC_TIMESTAMP(6)', '<time>', 'SELECT UTC_TIMESTAMP(6) > @t');
const RESTORABLE = [
  SETTING,
  CLOCK,
  sequence('<write>', '<time>'),
  sequence('<assignment>', '{<assignment>|SELECT @a, @b, COLLATION(@a)}'),
];

const READ_FEATURES = [
  CLOCK,
  sequence('<assignment>', '<diagnostics>'),
  sequence('SELECT SQL_CALC_FOUND_ROWS @a := 1 FROM <table> LIMIT 1', 'SELECT FOUND_ROWS()'),
  several('{<setting>|<mode>|<assignment>}'),
  SETTING,
  sequence('<mode>'),
  sequence('<inspect>'),
  sequence('<assignment>'),
  sequence('{<read>|<readError>}', '<diagnostics>'),
  sequence('SELECT [SQL_CALC_FOUND_ROWS ]* FROM <table> <order> LIMIT 2', 'SELECT FOUND_ROWS()'),
  sequence('SELECT {UUID()|NOW(6)|RAND()|CONNECTION_ID()} AS volatile'),
  sequence('SELECT /*+ SET_VAR(div_precision_increment = 2) */ 1 / 3'),
];

const FEATURES = [
  ...READ_FEATURES,
  ...RESTORABLE,
  DDL,
  snapshot,
  several('{<write>|<time>}'),
  several('<write>'),
  several('{<write>|<upsert>|<read>|<control>|<assignment>|<setting>|<diagnostics>|<writeError>}'),
  several('{<begin>|<write>|<write>|<end>|<implicitCommit>}'),
  sequence('<upsert>'),
  sequence('<upsert>', '{<upsert>|<diagnostics>|<dependentWrite>}'),
  sequence('<bulk>'),
  sequence('<bulk>', '<insert>'),
  sequence('{<write>|<writeError>}', '<diagnostics>'),
  sequence('<insert>', '<dependentWrite>', '<dependentWrite>'),
  sequence('<assignment>', '<variableWrite>'),
  sequence('<control>', '<write>'),
  sequence('<write>', '<control>'),
  sequence('<write>', '<implicitCommit>'),
  sequence('SAVEPOINT `commit`', '<write>', '{ROLLBACK [WORK ]TO|RELEASE}~SAVEPOINT `commit`'),
  sequence('<temporary>', '<write>'),
  sequence('<temporary>', '<write>', 'DROP TEMPORARY TABLE <table>'),
  sequence('LOCK TABLE[S] <table> WRITE', '<write>', 'UNLOCK TABLES'),
  sequence(
    '{SELECT|DO} GET_LOCK(DATABASE(), 0)',
    '<write>',
    'SELECT {RELEASE_LOCK(DATABASE())|RELEASE_ALL_LOCKS()}',
  ),
  sequence(
    'PREPARE s FROM "{INSERT <into> VALUES (<letter>, ?)|UPDATE <table> SET <n> = <n> + 1 + (? IS NULL)|SET @b = 1 + ?}"',
    'EXECUTE~s USING @a',
    '{EXECUTE s USING @b|DEALLOCATE PREPARE s}',
  ),
];

const OBJECT_FEATURES = {
  trigger: sequence('INSERT INTO <first> (k, <n>) VALUES <row>'),
  function: sequence('<function>'),
  procedure: sequence('CALL p(<digit>)', '{<write>|<diagnostics>}'),
  view: sequence('<view>'),
};

type Profile = 'plain' | 'read-only' | 'any';

/**
 * Chooses a few SQL features for one generated script. The script uses them repeatedly, so that
 * they interact. Some features end the session, and a small selection keeps those features out of
 * most scripts.
 */
function featuresOf(random: Random, schema: Schema, profile: Profile): readonly Feature[] {
  if (profile === 'plain') return [...DML, ...RESTORABLE];
  if (profile === 'read-only')
    return [...READS, random.pick(READ_FEATURES), random.pick(READ_FEATURES)];
  const objects = schema.objects
    .filter(() => random.chance(0.6))
    .map((kind) => OBJECT_FEATURES[kind]);
  return [random.pick(DML), random.pick(FEATURES), random.pick(FEATURES), ...objects];
}

function block(
  sentences: Sentences,
  features: readonly Feature[],
  profile: Profile,
): readonly Step[] {
  const { random } = sentences;
  const one = (): readonly Step[] => {
    const steps = random.pick(features)(sentences);
    return profile !== 'plain' && random.chance(0.08) ? binary(sentences, steps) : steps;
  };
  if (profile === 'plain' && random.chance(0.2))
    return random.pick([SETTING, SETTING, DDL])(sentences);
  if (random.chance(0.6)) return one();
  const body = [...one(), ...(random.chance(0.6) ? one() : [])];
  if (random.chance(0.2))
    return [
      ...sentences.steps('<set>autocommit = 0'),
      ...body,
      ...sentences.steps('<end>', '<set>autocommit = 1'),
    ];
  const begin = profile === 'read-only' ? '{BEGIN|START TRANSACTION READ ONLY}' : '<begin>';
  return [...sentences.steps(begin), ...body, ...sentences.steps('<end>')];
}

/**
 * Whether the steps include an exception to the gateway's failover guarantee: CREATE TABLE ...
 * SELECT, or UPDATE ... LIMIT under READ COMMITTED.
 */
function hasException(steps: readonly Step[]): boolean {
  const has = (pattern: RegExp): boolean =>
    steps.some((step) => step.kind === 'query' && pattern.test(step.statements.join()));
  return has(/CREATE TABLE .* SELECT \*/i) || (has(/READ COMMITTED/i) && has(/UPDATE .* LIMIT/is));
}

interface ScriptOptions {
  readonly name: string;
  readonly idBase: number;
  readonly isReadOnly: boolean;
  /** Whether the script starts with a transaction that a failover must abort. */
  readonly isDoomed?: boolean;
}

export function generateScript(
  random: Random,
  schema: Schema,
  { name, idBase, isReadOnly, isDoomed = false }: ScriptOptions,
): Script {
  const isPlain = !isReadOnly && !isDoomed && schema.objects.length === 0 && random.chance(0.45);
  const profile = isPlain ? 'plain' : isReadOnly ? 'read-only' : 'any';
  const sentences = new Sentences(random, schema, idBase);
  const features = featuresOf(random, schema, profile);
  const steps = isDoomed ? [...DOOMED(sentences)] : [];
  const length = random.whole(3, 7);
  while (steps.length < length) steps.push(...block(sentences, features, profile));
  while (random.chance(0.35)) {
    const kind = random.pick(['ping', 'ping', 'reset', isPlain ? 'ping' : 'use'] as const);
    const at = random.whole(1, steps.length);
    // Do not add a connection reset to a script that calls FOUND_ROWS(), whose result would then be
    // undefined.
    const isUndefined = kind === 'reset' && /FOUND_ROWS\(\)/i.test(JSON.stringify(steps));
    if (!isUndefined) steps.splice(at, 0, { kind });
  }
  const state = isReadOnly ? '@a, @b' : '@a, @b, LAST_INSERT_ID(), IS_FREE_LOCK(DATABASE())';
  steps.push(
    ...sentences.steps(isPlain ? '<settings>, @a, @b' : `<settings>{, @a, @b|, ${state}}`),
  );
  const hasSeveral = steps.some((step) => step.kind === 'query' && step.statements.length > 1);
  const capabilities = CAPABILITY_NAMES.filter((flag) =>
    random.chance(flag === 'MULTI_STATEMENTS' && hasSeveral ? 0.95 : 0.5),
  );
  const rows = seedRows(schema, idBase);
  return {
    name,
    schema: schema.statements,
    rows,
    idBase,
    capabilities,
    steps,
    isPlain: isPlain && !hasException(steps),
    // Do not retry rolled-back transactions if the script inserts explicit IDs above the
    // AUTO_INCREMENT counter. Such an insert raises the counter on the stock server despite the
    // rollback, but not on holdfast's new primary. A retry would then generate different IDs on the
    // two servers.
    retry:
      random.chance(0.5) && !sentences.hasHighIds
        ? random.pick(['retry', ...RETRIES] as const)
        : undefined,
  };
}
