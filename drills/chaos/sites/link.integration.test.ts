import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SiteLink } from './link.ts';

test(
  'the link between the sites keeps its delay after a cut, and a reset ends its connections',
  { timeout: 10_000 },
  async (t) => {
    const echo = createServer((socket) => socket.on('error', () => socket.destroy()).pipe(socket));
    t.after(() => echo.close());
    await once(echo.listen(0, '127.0.0.1'), 'listening');
    const { port } = echo.address() as AddressInfo;
    await using link = await SiteLink.open([port, port]);
    for (const address of link.addresses) {
      const client = connect(Number(address.split(':')[1]), '127.0.0.1').on(
        'error',
        () => undefined,
      );
      const roundTripMs = async (): Promise<number> => {
        const began = performance.now();
        client.write('x');
        await once(client, 'data');
        return performance.now() - began;
      };
      assert.ok((await roundTripMs()) >= 60);
      const cut = link.cut('inbound');
      const held = roundTripMs();
      assert.equal(await Promise.race([held, sleep(200, 'held')]), 'held');
      cut[Symbol.dispose]();
      await held;
      assert.ok((await roundTripMs()) >= 60);
      link.reset();
      await once(client, 'close');
    }
  },
);
