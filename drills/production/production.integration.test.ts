import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { programPath } from '../../common/paths.ts';
import { run } from '../../common/system/run.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { runCli, startCli } from '../harness/cli.ts';
import { missingForPreload } from '../harness/preload.ts';
import { Latency } from './latency.ts';

const skip = missingForPreload() ?? false;

/**
 * A C program that prints how many milliseconds each kind of disk sync takes, and how many a TCP
 * round trip takes. Its argument is the port to connect to.
 */
const PROBE = `#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
static double now(void) {
  struct timespec at;
  clock_gettime(CLOCK_MONOTONIC, &at);
  return at.tv_sec * 1e3 + at.tv_nsec / 1e6;
}
#define TIMED(succeeds) { double from = now(); if (!(succeeds)) return 1; printf("%f ", now() - from); }
int main(int count, char **args) {
  int file = fileno(tmpfile()), peer = socket(AF_INET, SOCK_STREAM, 0);
  struct sockaddr_in to = {AF_INET, htons(atoi(args[1])), {htonl(INADDR_LOOPBACK)}};
  char byte;
  if (connect(peer, (struct sockaddr *)&to, sizeof to) != 0) return 1;
  TIMED(fsync(file) == 0)
  TIMED(fdatasync(file) == 0)
  static char page[16384];
  TIMED(pread(file, page, sizeof page, 0) == 0)
  TIMED(send(peer, "x", 1, 0) == 1 && recv(peer, &byte, 1, 0) == 1 && byte == 'x')
}`;

test(
  "the preloaded latency library delays fsync, fdatasync, page reads and round trips on mysqld's outgoing connections",
  { skip },
  async () => {
    const directory = temporaryDirectory('holdfast-latency-');
    const latency = await Latency.build(directory);
    const probe = join(directory, 'mysqld');
    await run(['cc', '-x', 'c', '-o', probe, '-'], { input: PROBE });
    await using echo = createServer((socket) => socket.pipe(socket)).listen(0, '127.0.0.1');
    await once(echo, 'listening');
    latency.set({ syncMs: 200, roundTripMs: 200, readMs: 200 });
    const { stdout } = await run([probe, String((echo.address() as AddressInfo).port)], {
      env: { LD_PRELOAD: latency.library, LATENCY_FILE: latency.file },
    });
    const areDelayed = stdout
      .trim()
      .split(' ')
      .map((ms) => Number(ms) >= 199);
    assert.deepEqual(areDelayed, [true, true, true, true], stdout);
    assert.equal(latency.appliesTo(process.pid), false);
  },
);

test(
  "the latency library delays Node's asynchronous syncs, which the sync proxy uses",
  { skip },
  async () => {
    const latency = await Latency.build(temporaryDirectory('holdfast-latency-'));
    latency.set({ syncMs: 200, roundTripMs: 0 });
    const probe = `const file = fs.openSync(process.env.LATENCY_FILE);
    const began = performance.now();
    fs.fdatasync(file, () => console.log(String(performance.now() - began)));`;
    const { stdout } = await run([process.execPath, '-e', probe], {
      env: { LD_PRELOAD: latency.library, LATENCY_FILE: latency.file },
    });
    assert.ok(Number(stdout) >= 199, stdout);
  },
);

test('--production is rejected together with --here, --keep or a benchmark that does not support it', async () => {
  for (const [line, message] of [
    ['drill no-fault --here', /requires a temporary local stack/],
    ['bench capacity --keep', /omit --keep or --production/],
    ['bench peers-kill', /peers-kill does not support --production/],
  ] as const) {
    const main = programPath(line.startsWith('bench') ? 'testing/scripts/main.ts' : 'cli/main.ts');
    const { code, stderr } = await startCli([...line.split(' '), '--production'], {}, main).ended;
    assert.equal(code, 2, stderr);
    assert.match(stderr, message);
  }
});

test('--production reports a missing C compiler before starting any server', { skip }, async () => {
  const { code, stderr } = await runCli(['drill', '--production', 'no-fault'], { PATH: '/none' });
  assert.equal(code, 1);
  assert.match(stderr, /^--production requires a C23 compiler \(cc\) on PATH\. Install one/);
});
