import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Platform } from '../kinds.ts';
import { loadSettings } from '../load.ts';
import { priorityOf } from './virtual-ip.ts';

const load = (platform: Platform, ...set: string[]) =>
  loadSettings(platform, {
    env: {},
    directory: import.meta.dirname,
    set: set.map((one) => `edge.virtualIp.${one}`),
  }).settings.edge.virtualIp;

test('the virtual IP settings "enabled", "address" and "priorities" accept common input formats', () => {
  assert.equal(load('local').enabled, false);
  assert.equal(load('local', 'enabled=Yes').enabled, true);
  assert.equal(load('local', 'address=10.0.0.9/32').address, '10.0.0.9');
  for (const list of ['90,80', '90 80', '[90, 80]'])
    assert.deepEqual(load('local', `priorities=${list}`).priorities, [90, 80]);
});

test('refuses addresses and priorities that VRRP cannot use', () => {
  assert.throws(() => load('local', 'address=10.0.0.9/24'), /without a prefix length/);
  assert.throws(() => load('local', 'address=127.0.0.2'), /not a loopback/);
  assert.throws(() => load('local', 'priorities=255,100'), /from 2 to 254/);
  assert.throws(() => load('local', 'priorities=high'), /from 2 to 254/);
  assert.throws(() => load('local', 'enabled=true', 'address=198.18.0.1'), /uses 198\.18\.0\.0/);
  assert.throws(() => load('kubernetes', 'enabled=true'), /needs an address/);
});

test('nodes without a configured VRRP priority get lower priorities than all configured ones', () => {
  assert.deepEqual(
    [0, 1, 2, 3].map((index) => priorityOf([150, 200], index)),
    [150, 200, 149, 148],
  );
});
