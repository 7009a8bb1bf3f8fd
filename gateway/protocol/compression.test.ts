import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, test, type TestContext } from 'node:test';
import { deflateSync, zstdCompressSync } from 'node:zlib';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { ConnectionLost } from '../errors.ts';
import { CAPABILITY } from './constants.ts';
import { frame, integer, join } from './packets.ts';
import { Wire } from './wire.ts';

const LIMIT = 2 ** 26;

const frameOf = (body: Buffer, inflatedLength: number, sequence = 0): Buffer =>
  join(integer(body.length, 3), [sequence], integer(inflatedLength, 3), body);

async function receiving(t: TestContext, capability: number, bytes: Buffer) {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const peer = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [accepted] = (await once(server, 'connection')) as [Socket];
  server.close();
  const wire = new Wire(accepted);
  t.after(() => wire.destroy());
  wire.compress(capability);
  peer.on('error', () => undefined).write(bytes);
  return { wire, peer };
}

for (const [name, deflate] of [
  ['zlib', deflateSync],
  ['zstd', zstdCompressSync],
] as const)
  describe(name, { timeout: 60_000 }, () => {
    test("with pipelined commands, each response's sequence IDs continue from the command that it responds to", async (t) => {
      const packet = frame([Buffer.from('abc')]);
      const split = join(
        frameOf(packet.subarray(0, 2), 0),
        frameOf(deflate(packet.subarray(2)), 5, 1),
      );
      const { wire, peer } = await receiving(t, CAPABILITY[name], join(split, frameOf(packet, 0)));
      for (const id of [2, 1]) {
        assert.equal(String(await wire.readCommand(LIMIT)), 'abc');
        wire.reply([Buffer.of(9)]);
        assert.deepEqual(await once(peer, 'data'), [
          Buffer.of(5, 0, 0, id, 0, 0, 0, 1, 0, 0, id, 9),
        ]);
      }
    });

    test('decompresses a large frame incrementally, as its packets are read', async (t) => {
      const packets = Buffer.alloc(16_000_000, frame([Buffer.alloc(996)]));
      const { wire } = await receiving(
        t,
        CAPABILITY[name],
        frameOf(deflate(packets), packets.length),
      );
      await wire.arrival();
      let count = 0;
      while (wire.take() !== undefined) count += 1;
      assert.ok(count < 300 && wire.hasUnread);
      for (; count < 16_000; count += 1) await wire.read();
      assert.equal(wire.hasUnread, false);
    });

    for (const length of [1000, 2_000_000])
      test(`reading a command fails if its compressed frame is corrupt or truncated (${length} bytes uncompressed)`, async (t) => {
        const packet = frame([Buffer.alloc(length - 4, 'abc')]);
        const body = deflate(packet);
        for (const bytes of [
          frameOf(body, length - 1),
          frameOf(body.subarray(0, -5), length),
          frameOf(Buffer.from('not compressed at all'), length),
        ]) {
          const { wire } = await receiving(t, CAPABILITY[name], bytes);
          await assert.rejects(wire.readCommand(LIMIT), ProtocolError);
        }
        const cut = await receiving(t, CAPABILITY[name], frameOf(body, length).subarray(0, -1));
        cut.peer.end();
        await assert.rejects(cut.wire.readCommand(LIMIT), ConnectionLost);
      });
  });
