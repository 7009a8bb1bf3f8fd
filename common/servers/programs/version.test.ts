import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isNewEnough, upstreamVersion, versionOf } from './version.ts';

const OUTPUTS = [
  ['mysql', '9.7.4', '/usr/sbin/mysqld  Ver 9.7.4-2 for Linux on x86_64 ((Debian))\n'],
  ['mysql', '8.4.6', 'mysql  Ver 8.4.6 for macos15 on arm64 (Homebrew)'],
  ['mysql', undefined, 'mysqld  Ver 10.11.14-MariaDB-0+deb12u2 for debian-linux-gnu on x86_64'],
  ['redis', '7.0.15', 'Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0 bits=64\n'],
  ['redis', undefined, 'Valkey server v=8.0.1 sha=00000000:0 malloc=jemalloc-5.3.0 bits=64'],
  ['nginx', '1.22.1', 'nginx version: nginx/1.22.1\n'],
  ['nginx', undefined, 'nginx version: openresty/1.27.1.1'],
  ['wrk', '4.1.0', 'wrk debian/4.1.0-3+b2 [epoll] Copyright (C) 2012 Will Glozer\n'],
  ['wrk', '4.2.0', 'wrk 4.2.0 [kqueue] Copyright (C) 2012 Will Glozer\n'],
] as const;

test('parses version output, and rejects MariaDB, Valkey and OpenResty', () => {
  for (const [product, version, output] of OUTPUTS)
    assert.equal(versionOf(product, output), version, output);
});

test('versions are compared as numbers, not as text', () => {
  assert.equal(isNewEnough('mysql', '8.4.0'), true);
  assert.equal(isNewEnough('mysql', '8.0.43'), false);
  assert.equal(isNewEnough('mysql', '10.0.0'), true);
  assert.equal(isNewEnough('redis', '7.0.15'), true);
  assert.equal(isNewEnough('redis', '6.2.9'), false);
  assert.equal(isNewEnough('nginx', '1.9.15'), false);
  assert.equal(isNewEnough('nginx', '1.22.1'), true);
});

test('strips the epoch, revision and suffixes from a Debian version', () => {
  assert.equal(upstreamVersion('5:7.0.15-1~deb12u10'), '7.0.15');
  assert.equal(upstreamVersion('9.7.4-2'), '9.7.4');
  assert.equal(upstreamVersion('1.30.6-2+b1'), '1.30.6');
  assert.equal(upstreamVersion('8.4.6-0ubuntu0.25.04.1'), '8.4.6');
  assert.equal(upstreamVersion('1:1.3.dfsg+really1.3.2-4'), '1.3.dfsg');
});
