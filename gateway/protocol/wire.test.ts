import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, test, type TestContext } from 'node:test';
import { connect as connectTls, createSecureContext, TLSSocket } from 'node:tls';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { ConnectionLost } from '../errors.ts';
import { CAPABILITY, COM, MAX_PAYLOAD } from './constants.ts';
import { insertInto, KEEPABLE_BYTES, LARGE_BYTES } from './large-command.ts';
import { eofPacket, join, type Packets } from './packets.ts';
import { readResponse } from './response.ts';
import { Wire } from './wire.ts';

const LIMIT = 64 * 2 ** 20;
const PING = Buffer.of(COM.ping);
const authority = await makeAuthority();
const { certificate: cert, key } = await makeCertificate(authority, {
  names: ['localhost'],
  days: 1,
});
const secureContext = createSecureContext({ cert, key });

const commandOf = (length: number, type: number = COM.query): Buffer =>
  Buffer.alloc(length, 'abcdefghijk').fill(type, 0, 1);

async function connected(t: TestContext, isEncrypted: boolean) {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const raw = connect((server.address() as AddressInfo).port, '127.0.0.1');
  let [accepted] = (await once(server, 'connection')) as [Socket];
  server.close();
  const sender = new Wire(raw);
  const receiver = new Wire(accepted);
  t.after(() => [sender, receiver].forEach((wire) => wire.destroy()));
  if (isEncrypted) {
    sender.upgrade((socket) =>
      connectTls({ socket, ca: authority.certificate, host: 'localhost' }),
    );
    receiver.upgrade(
      (socket) => (accepted = new TLSSocket(socket, { isServer: true, secureContext })),
    );
  }
  const closed = new Promise<void>((resolve) => (receiver.onClose = resolve));
  const paused = () =>
    waitFor('backpressure', async () => accepted.readableLength >= accepted.readableHighWaterMark);
  return { raw, sender, receiver, closed, paused };
}

for (const isEncrypted of [false, true])
  describe(isEncrypted ? 'over TLS' : 'over TCP', { timeout: 120_000 }, () => {
    test('commands of any length arrive whole and in order', async (t) => {
      const { sender, receiver } = await connected(t, isEncrypted);
      const lengths = [
        LARGE_BYTES,
        LARGE_BYTES + 1,
        MAX_PAYLOAD - 1,
        MAX_PAYLOAD,
        1,
        2 * MAX_PAYLOAD + 1,
        9,
      ];
      const commands = lengths.map((length) => commandOf(length));
      for (const command of commands) sender.send([command]);
      sender.end();
      const sequences: number[] = [];
      for (const command of commands) {
        assert.ok(command.equals(await receiver.readCommand(LIMIT)));
        sequences.push(receiver.sequence);
      }
      assert.deepEqual(sequences, [0, 0, 0, 1, 0, 2, 0]);
    });

    for (const [name, compression] of Object.entries({ plain: 0, compressed: CAPABILITY.zstd }))
      test(`a slow client receives a large result completely, with correct sequence IDs: ${name}`, async (t) => {
        const member = await connected(t, isEncrypted);
        const { sender: gateway, receiver: client } = await connected(t, isEncrypted);
        for (const wire of [gateway, client]) wire.compress(compression);
        const head = [Buffer.of(1), Buffer.from('column')];
        const lengths = Array.from({ length: 1500 }, (_, index) => 1 + index);
        const rows = [MAX_PAYLOAD, ...lengths].map((length) => randomBytes(length).fill(0, 0, 1));
        member.sender.reply([...head, ...rows, Buffer.of(0xfe, 0, 0, 2, 0, 0, 0)]);
        const sink = async (packets: Packets): Promise<boolean> => {
          gateway.forward(packets);
          await gateway.drained();
          return gateway.isFlushed;
        };
        const reading = readResponse(member.receiver, { type: COM.query, status: 2, sink });
        const forwarded = reading.then(({ packets }) => sink(packets));
        await waitFor('congestion', async () => gateway.isCongested);
        await member.paused();
        for (const [index, packet] of [...head, eofPacket(2), ...rows, eofPacket(2)].entries()) {
          assert.ok(packet.equals(await client.read()));
          assert.equal(client.sequence, index % 256);
        }
        await forwarded;
      });

    test('readCommand() rejects a multi-packet command whose total size exceeds the given limit', async (t) => {
      const { sender, receiver } = await connected(t, isEncrypted);
      sender.send([commandOf(MAX_PAYLOAD + 2)]);
      await assert.rejects(receiver.readCommand(MAX_PAYLOAD + 1), ProtocolError);
    });

    test("frees a large command's memory only if no session can still need it, and never sends a freed command", async (t) => {
      const { sender, receiver } = await connected(t, isEncrypted);
      const types = [COM.query, COM.execute, COM.prepare, COM.sendLongData];
      const sent = [
        ...types.map((type) => commandOf(KEEPABLE_BYTES + 1, type)),
        commandOf(KEEPABLE_BYTES),
        PING,
      ];
      sender.send(sent);
      const read: Buffer[] = [];
      for (const _ of sent) read.push(await receiver.readCommand(LIMIT));
      assert.deepEqual(
        read.map(({ length }) => length),
        [0, 0, 4_194_305, 4_194_305, 4_194_304, 1],
      );
      assert.throws(() => receiver.send(read.slice(0, 1)), /freed/);
    });

    test('insertInto() adds bytes to a large command without copying it', async (t) => {
      const { sender, receiver } = await connected(t, isEncrypted);
      const sent = commandOf(LARGE_BYTES + 1);
      sender.send([sent]);
      const read = await receiver.readCommand(LIMIT);
      const longer = insertInto(read, 3, Buffer.from('XY'));
      assert.ok(longer.buffer === read.buffer && longer.equals(join('\x03bcXY', sent.subarray(3))));
    });

    test('a large command waits for the memory budget, but a small command does not', async (t) => {
      const open = () => connected(t, isEncrypted);
      const stalled = await open();
      const waiting = await open();
      const small = await open();
      const command = commandOf(MAX_PAYLOAD);
      stalled.sender.reply([command]);
      await stalled.paused();
      const lost = assert.rejects(stalled.receiver.readCommand(2 * LIMIT), ConnectionLost);
      waiting.sender.send([command]);
      const reading = waiting.receiver.readCommand(LIMIT);
      await waiting.paused();
      small.sender.send([PING]);
      assert.deepEqual(await small.receiver.readCommand(LIMIT), PING);
      assert.ok(stalled.receiver.hasUnread);
      stalled.sender.destroy();
      await lost;
      assert.ok(command.equals(await reading));
    });

    test('Wire detects that the peer has closed or reset the TCP connection, even while no read is pending', async (t) => {
      for (const length of [1, LARGE_BYTES, 2 * LARGE_BYTES])
        for (const isReset of [false, true]) {
          const { raw, sender, receiver, closed } = await connected(t, isEncrypted);
          sender.send([commandOf(length)]);
          await receiver.readCommand(LIMIT);
          sender.send([PING]);
          if (isReset) raw.resetAndDestroy();
          else sender.end();
          await closed;
        }
    });
  });

test('without TLS, Wire detects a TCP reset even if earlier data is still unread', async (t) => {
  const { raw, sender, receiver, paused } = await connected(t, false);
  sender.send([commandOf(LARGE_BYTES)]);
  await paused();
  raw.resetAndDestroy();
  await waitFor('the close', async () => receiver.isClosed);
});
