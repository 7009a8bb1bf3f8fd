import assert from 'node:assert/strict';
import type { DashboardCommand } from '../protocol.ts';
import type { Visitor } from './visitor.ts';

const COMMANDS: readonly DashboardCommand[] = [
  { do: 'load', load: 'heavy' },
  ...[0, 1].flatMap((shard): readonly DashboardCommand[] => [
    { do: 'story', story: 'primary-kill', shard },
    { do: 'story', story: 'one-of-everything', shard },
    ...(['kill', 'freeze', 'pause', 'cut', 'delete', 'back'] as const).map((action) => ({
      do: action,
      part: 'mysql-0',
      shard,
    })),
  ]),
];

/** Calls a read-only dashboard's routes directly, with every kind of command and unknown routes. */
export async function assertRefusesEverything(visitor: Visitor): Promise<void> {
  const calls = [
    ...COMMANDS.map((command) => ['POST', 'command', JSON.stringify(command)] as const),
    ['GET', 'command', null],
    ['GET', 'scale?web=9', null],
    ['POST', 'scale', '{}'],
    ['POST', 'sessions', '{}'],
    ['DELETE', 'part/mysql-0', null],
  ] as const;
  for (const [method, path, body] of calls) {
    const response = await visitor.request(method, path, body);
    const result = `${response.status} ${await response.text()}`;
    assert.match(result, /^403 This dashboard is read-only/, `${method} ${path} ${body}`);
  }
}
