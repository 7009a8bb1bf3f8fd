import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { median } from '../../../common/values/median.ts';
import type { Launch } from '../../../drills/gateway/child.ts';
import { missingToolchains } from '../../../drills/gateway/toolchains.ts';
import { Application, commandOf, outputOf } from '../../compatibility/application.ts';
import { APPLICATIONS } from '../../compatibility/rows/applications.ts';
import { holdfast } from '../peers/holdfast.ts';
import { rowOf, type Row } from '../results.ts';
import { inRounds, type BenchContext, type Case } from '../rounds.ts';
import { APPLICATION } from '../servers/application.ts';

/** Django connects for each request, Laravel prepares each statement, and Rails has a pool. */
const FRAMEWORKS = APPLICATIONS.filter(({ id }) => ['django', 'laravel', 'rails'].includes(id));
const REQUESTS = 3;

/** Sends one request after another, and returns the median time of a request in µs. */
async function timeOf(launch: Launch, url: string, seconds: number): Promise<number> {
  await using application = new Application(
    { ...launch, env: { ...launch.env, HOLD_MS: '0' } },
    url,
  );
  const round = async (): Promise<number> => {
    const beganAt = performance.now();
    await application.send('one', 'update', await application.send('one', 'create', 'item'));
    await application.send('one', 'transaction', 'item');
    return (1000 * (performance.now() - beganAt)) / REQUESTS;
  };
  await round();
  const times: number[] = [];
  for (const endsAt = performance.now() + 1000 * seconds; performance.now() < endsAt;)
    times.push(await round());
  return median(times);
}

async function run(bench: BenchContext): Promise<readonly Row[]> {
  const missing = await missingToolchains(FRAMEWORKS.flatMap(({ toolchains }) => toolchains));
  if (missing.length > 0) throw new Problem(`Install ${missing.join('; ')}.`);
  const context = { note: bench.say, signal: bench.signal };
  const { healthy, password } = await holdfast(bench.testBed);
  const { primary, endpoint } = await healthy();
  using root = await primary.root();
  const rows: Row[] = [];
  for (const { id, title, also, install } of FRAMEWORKS) {
    const { launch } = await install(context);
    if (launch === undefined) throw new Error(`${title} has no application.`);
    await root.query('CREATE DATABASE ??', [id]);
    for (const name of [id, also ?? id])
      await root.query(`GRANT ALL ON ??.* TO ${APPLICATION}`, [name]);
    const urlOf = ({ port }: { readonly port: number }): string =>
      `${id === 'rails' ? 'mysql2' : 'mysql'}://${APPLICATION}:${password}@${LOOPBACK}:${port}/${id}`;
    await outputOf(context, commandOf(launch, 'migrate', urlOf(endpoint)));
    bench.say(`${title}: warming up`);
    await timeOf(launch, urlOf(endpoint), bench.seconds);
    const sides = [
      { what: title, url: urlOf(endpoint) },
      { what: `${title}, direct`, url: urlOf(primary) },
    ];
    const [through = [], direct = []] = await inRounds(sides, bench, ({ url }) =>
      timeOf(launch, url, bench.seconds),
    );
    rows.push(rowOf(`${title}, per request`, 'µs', through, { what: 'direct', values: direct }));
  }
  return rows;
}

export const frameworks: Case = {
  name: 'gateway-frameworks',
  says: 'the time of a request in Rails, Laravel and Django, 1 client, against a direct connection',
  run,
};
