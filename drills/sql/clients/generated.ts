import { quoted } from '../../../common/sql/quote.ts';
import { generateSchema, seedOf } from '../schemas/generate.ts';
import type { Client } from './client.ts';
import type { Round } from './round.ts';

const STATEMENT_PAUSE_MS = 80;

interface Listed {
  readonly name: string;
  readonly type: string;
}

/**
 * Creates a generated schema, writes to it, and rebuilds its tables. The schema stays until a later
 * round, so that the members can be compared in between.
 */
export async function useGeneratedSchema(client: Client, round: Round): Promise<void> {
  const { random } = client;
  const seed = random.whole(0, 999_999);
  round.schemas.add(seed);
  const old = (await list(client, round)).filter(({ name }) => !round.schemas.has(seedOf(name)));
  const drops = [...Map.groupBy(old, ({ type }) => type)].map(
    ([type, all]) => `DROP ${type} IF EXISTS ${all.map(({ name }) => quoted(name)).join(', ')}`,
  );
  for (const session of [drops, ...generateSchema(seed)]) await run(client, round, seed, session);
  const rebuilds = (await list(client, round))
    .filter(({ name, type }) => type === 'TABLE' && seedOf(name) === seed)
    .map(
      ({ name }) => `ALTER TABLE ${quoted(name)} FORCE${random.pick(['', ', ALGORITHM = COPY'])}`,
    );
  await run(client, round, seed, rebuilds);
}

/** Lists the generated tables and views. */
async function list(client: Client, round: Round): Promise<readonly Listed[]> {
  let rows: readonly Listed[] = [];
  if (round.hasEnded || !(await client.connect(round))) return rows;
  await client.record(round, { type: 'setup' }, async () => {
    rows = await client.sql.rows(`SELECT table_name AS name,
        IF(table_type = 'VIEW', 'VIEW', 'TABLE') AS type FROM information_schema.tables
      WHERE table_schema = DATABASE() AND table_name REGEXP '^s[0-9]+_'`);
  });
  return rows;
}

/** Runs statements until the round ends or the connection is lost, and then discards its settings. */
async function run(
  client: Client,
  round: Round,
  seed: number,
  statements: readonly string[],
): Promise<void> {
  if (round.hasEnded || statements.length === 0 || !(await client.connect(round))) return;
  for (const sql of statements) {
    const type = /^(CREATE|ALTER|DROP) /.test(sql) ? 'generated DDL' : 'generated SQL';
    await client.record(round, { type, seed, sql }, () => client.sql.run(sql));
    if (round.hasEnded || !client.sql.isOpen) break;
    await client.think(STATEMENT_PAUSE_MS);
  }
  client.sql.close();
}
