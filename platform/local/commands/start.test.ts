import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isNpm, start } from './start.ts';

test('recognizes npm by its process title or its script path', () => {
  const npm = [
    'npm start',
    'npm run test',
    '/usr/bin/node /usr/lib/node_modules/npm/bin/npm-cli.js start',
    'node /opt/npm run x',
  ];
  const others = ['sh -c node local/main.ts start', 'vim npm.txt', 'pnpm start'];
  assert.deepEqual([npm.every(isNpm), others.some(isNpm)], [true, false]);
});

test('rejects --links on systems other than Linux', async (context) => {
  const platform = Object.getOwnPropertyDescriptor(process, 'platform') ?? {};
  context.after(() => Object.defineProperty(process, 'platform', platform));
  Object.defineProperty(process, 'platform', { ...platform, value: 'darwin' });
  await assert.rejects(start({ data: '/nowhere', links: true, dashboard: '' }), {
    message: /^--links requires Linux/,
  });
});
