import { Random } from '../../random.ts';
import { oddName, type Table, table } from './tables.ts';
import { alter, settings, write } from './writes.ts';

/** The statements of one connection, in order. They begin with its session settings. */
export type Session = readonly string[];

/**
 * Generates a schema and its data. The result depends only on the seed, and so does its effect on a
 * server. Run the sessions one after another, each on a new connection with a default database, and
 * ignore errors: MySQL rejects some statements, such as a value that the session's `sql_mode` forbids.
 *
 * All tables, triggers and views have names that begin with `s`, the seed and `_`, so several schemas
 * can share a database.
 * @param seed a nonnegative integer
 */
export function generateSchema(seed: number): readonly Session[] {
  const random = new Random(seed);
  const shared = random.chance(0.35) ? settings(random) : undefined;
  const isUniform = shared !== undefined;
  const tables: Table[] = [];
  const count = random.whole(2, 3);
  while (tables.length < count) {
    const parents = tables.filter(({ canBeParent }) => canBeParent);
    tables.push(table(random, `s${seed}_t${tables.length}`, { parents, isUniform }));
  }
  const definitions = [
    ...tables.map(({ sql }) => sql),
    ...objects(random, `s${seed}`, random.pick(tables)),
  ];
  return [
    [...(shared ?? (random.chance(0.3) ? settings(random) : [])), ...definitions],
    ...Array.from({ length: 4 }, () => writer(random, tables, shared)),
  ];
}

/** The seed of the schema that has a table, trigger or view of this name. */
export const seedOf = (name: string): number => Number(/^s(\d+)_/.exec(name)?.[1]);

function objects(random: Random, prefix: string, { name, columns }: Table): readonly string[] {
  const trigger = (stem: string, event: string, body: string): string =>
    `CREATE TRIGGER ${oddName(random, `${prefix}_${stem}`)} ${event} ON ${name} FOR EACH ROW ${body}`;
  const one = random.pick(columns);
  const log = `${prefix}_log`;
  return [
    [trigger('before', 'BEFORE INSERT', `IF NEW.n % 3 = 0 THEN SET NEW.n = NEW.n + 30; END IF`)],
    [
      `CREATE TABLE ${log} (n BIGINT, old ${one.type.sql})`,
      trigger(
        'after',
        `AFTER ${random.pick(['UPDATE', 'DELETE'])}`,
        `INSERT INTO ${log} VALUES (OLD.n, OLD.${one.name})`,
      ),
    ],
    [
      `CREATE VIEW ${oddName(random, `${prefix}_view`)} AS SELECT n, 'é' AS label FROM ${name} WHERE n > 3`,
    ],
  ].flatMap((statements) => (random.chance(0.25) ? statements : []));
}

/** @param shared the settings of all sessions, unless each has its own */
function writer(
  random: Random,
  tables: readonly Table[],
  shared: readonly string[] | undefined,
): Session {
  const one = (): string => write(random, random.pick(tables));
  const steps = Array.from({ length: 9 }, (): readonly string[] => {
    if (random.chance(0.06)) return [alter(random, random.pick(tables))];
    if (shared === undefined && random.chance(0.04)) return settings(random);
    if (random.chance(0.15))
      return ['BEGIN', one(), one(), random.chance(0.9) ? 'COMMIT' : 'ROLLBACK'];
    return [one()];
  });
  return [...(shared ?? (random.chance(0.75) ? settings(random) : [])), ...steps.flat()];
}
