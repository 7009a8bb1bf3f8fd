import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { slowTest } from '../local/testing/tiers.ts';
import { GatewayBed } from './testing/bed.ts';
import { Client } from './testing/random/client.ts';
import { History } from './testing/random/history.ts';
import { differenceFrom, hasErrno, transcriptOf } from './testing/random/reference.ts';
import { CLEAR, ELSEWHERE, SCHEMA, scriptOf } from './testing/random/scripts.ts';

/* A seed fixes the statements of all sessions. Where a fault meets a running one depends on timing. */
const FIRST_SEED = Number(process.env['GATEWAY_SEED'] ?? 1);
const SEEDS = Number(process.env['GATEWAY_SEEDS'] ?? 6);
const SESSIONS = 48;

/** Starts the sessions' next phase when the fault is imminent. */
type Fault = (bed: GatewayBed, start: () => void) => Promise<void>;

const kill: Fault = (bed, start) => bed.fail('SIGKILL', () => (start(), sleep(100)));
const killInCommits: Fault = (bed, start) => bed.killDuringCommit(start);
const switchover: Fault = (bed, start) => bed.switchover(start);
const FAULTS = [[switchover, kill], [kill], [killInCommits]];

const schemas = Array.from({ length: SESSIONS }, (_, index) => String(index).padStart(2, '0'));
const [through, direct] = [(id: string) => `run_a${id}`, (id: string) => `run_b${id}`];

/** Gives a direct connection to `use`. */
type Direct = <T>(schema: string, use: (client: Client) => Promise<T>) => Promise<T>;

async function directOf(bed: GatewayBed): Promise<Direct> {
  const { port } = await bed.primary();
  return async (schema, use) => {
    const client = await Client.connect(bed, port, schema);
    try {
      return await use(client);
    } finally {
      await client.close();
    }
  };
}

async function inEverySchema(bed: GatewayBed, sql: string) {
  const onPrimary = await directOf(bed);
  const run = async (client: Client) => {
    const outcome = await client.query(sql);
    assert.equal(outcome.kind, 'result', JSON.stringify(outcome));
  };
  await Promise.all(
    schemas.map(async (id) => {
      for (const schema of [through(id), direct(id)]) await onPrimary(schema, run);
    }),
  );
}

async function runThroughFaults(bed: GatewayBed, seed: number) {
  const faults = FAULTS[seed % FAULTS.length] ?? [];
  const sessions = await Promise.all(
    schemas.map(async (id, index) => {
      const client = await Client.connect(bed, bed.port, through(id));
      const script = scriptOf(seed * SESSIONS + index, faults.length);
      return { id, client, history: new History(client), ...script };
    }),
  );
  const run = (phase: number) =>
    Promise.all(sessions.map(({ history, phases }) => history.run(phases[phase] ?? [])));
  await run(0);
  for (const [index, fault] of faults.entries()) {
    let running: Promise<unknown> | undefined;
    await fault(bed, () => void (running = run(2 * index + 1)));
    await running;
    await run(2 * index + 2);
  }
  await Promise.all(sessions.map(({ client }) => client.close()));
  return sessions;
}

slowTest(
  'random sessions have the same results and tables as without faults, or an honest error',
  { timeout: 300_000 + SEEDS * 120_000 },
  async (t) => {
    const bed = await GatewayBed.start();
    t.after(() => bed.stop());
    await Promise.all([bed.startGateway(0), bed.startGateway(1)]);
    await bed.asRoot(`CREATE DATABASE ${ELSEWHERE} COLLATE latin1_german1_ci;
      ${schemas.map((id) => `CREATE DATABASE ${through(id)}; CREATE DATABASE ${direct(id)};`).join('')}
      GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, TRIGGER, CREATE ROUTINE, EXECUTE,
        LOCK TABLES, CREATE TEMPORARY TABLES ON *.* TO shop`);
    await inEverySchema(bed, SCHEMA);

    const counts = { steps: 0, continued: 0, aborted: 0, closed: 0 };
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1)
      await t.test(`GATEWAY_SEED=${seed}`, async () => {
        await inEverySchema(bed, CLEAR);
        const sessions = await runThroughFaults(bed, seed);
        const onPrimary = await directOf(bed);
        const problems = sessions.map(async ({ id, profile, history: { events, isClosed } }) => {
          const tables = await onPrimary(through(id), (client) => client.tables());
          const difference = await onPrimary(direct(id), (session) =>
            onPrimary(direct(id), (observer) =>
              differenceFrom({ session, observer }, events, tables),
            ),
          );
          const isAborted = events.some(({ outcome }) => hasErrno(outcome, 1213));
          const end = isClosed ? 'closed' : isAborted ? 'aborted' : 'continued';
          counts[end] += 1;
          counts.steps += events.length;
          const isEarly = isClosed && events.at(-1)?.phase === 0;
          const isNeedless = isEarly || (profile === 'plain' && end !== 'continued');
          const problem = difference ?? (isNeedless ? `${end} needlessly` : undefined);
          return problem && `Session ${id} (${profile}): ${problem}\n${transcriptOf(events)}\n`;
        });
        const report = (await Promise.all(problems)).filter(Boolean).join('\n');
        if (report !== '') assert.fail(report);
      });

    const recoveries = await bed.recoveries();
    t.diagnostic(JSON.stringify({ ...counts, recoveries }));
    assert.ok(counts.continued > 0.5 * SEEDS * SESSIONS);
    assert.ok((recoveries['replay'] ?? 0) > 0 && (recoveries['resume'] ?? 0) > 0);
    if (SEEDS >= FAULTS.length) assert.ok((recoveries['committed'] ?? 0) > 0);
  },
);
