import assert from 'node:assert/strict';
import { join } from 'node:path';
import { until } from '../../common/async/wait.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { set, TestStack } from '../harness/test-stack.ts';

export const SETTINGS = set('databaseOnly=true', 'backup.enabled=false');

export const portOf = ({ config }: TestStack): number => config.basePort + 6;

export const gatewayOf = (stack: TestStack): Endpoint => ({
  host: '127.0.0.1',
  port: portOf(stack),
});

export interface Pair {
  readonly east: TestStack;
  readonly west: TestStack;
  /** The private file from which `west` is created. */
  readonly file: string;
  readonly login: Awaited<ReturnType<TestStack['loginOf']>>;
}

/** Starts `east` with the table `shop.item`, and invites `west`, which is not created yet. */
export async function startEast(
  cleanUp: (stack: TestStack) => void,
  settings = SETTINGS,
): Promise<Pair> {
  const [east, west] = [await TestStack.create(), await TestStack.create()];
  for (const stack of [east, west]) cleanUp(stack);
  await east.start(...settings);
  await east.output('database', 'create', 'shop');
  await east.query('CREATE TABLE shop.item (id INT PRIMARY KEY)');
  const file = join(temporaryDirectory('holdfast-site-'), 'west.site');
  await east.output('site', 'invite', `127.0.0.1:${portOf(west)}`, '--out', file);
  return { east, west, file, login: await east.loginOf('shop') };
}

export const placeOf = ({ config }: TestStack): string[] =>
  set(`local.basePort=${config.basePort}`);

/** Creates `west`, and waits until all its members follow `east`. */
export async function startWest({ west, file }: Pair, ...options: string[]): Promise<void> {
  await west.output('site', 'join', file, ...placeOf(west), ...options);
  await west.start(...SETTINGS);
  await inRole(west, 'standby');
}

export const inRole = (stack: TestStack, role: 'active' | 'standby'): Promise<unknown> =>
  stack
    .until(
      `a healthy ${role} site`,
      ({ operator }) => operator?.situation === 'healthy' && operator.site?.role === role,
    )
    .catch(async ({ message }: Error) =>
      assert.fail(`${message}\n${await stack.output('status')}`),
    );

/** Waits until all six members have exactly these IDs among their rows. */
export async function assertRows(
  { east, west }: Pair,
  ids: ReadonlySet<number>,
  timeoutMs = 60_000,
): Promise<void> {
  const all = new Set<string>();
  for (const stack of [east, west])
    for (const member of ['mysql-0', 'mysql-1', 'mysql-2']) {
      const rows = await until({ what: `the rows on ${member}`, timeoutMs }, async () => {
        const found = new Set((await stack.query('SELECT id FROM shop.item', member)).map(Number));
        return ids.isSubsetOf(found) ? found : null;
      });
      all.add([...rows].join());
    }
  assert.equal(all.size, 1, 'the members differ');
}
