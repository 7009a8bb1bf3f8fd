import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { ConnectionLost } from '../errors.ts';
import { parseChangeUser, parseGreeting, parseLogin } from './handshake.ts';
import { frame } from './packets.ts';
import { readResponse } from './response.ts';
import { Wire } from './wire.ts';

/** A random byte, biased toward the values that have a meaning in headers and lengths. */
const byte = fc.oneof(fc.constantFrom(0, 1, 2, 0x40, 0xfb, 0xfc, 0xfe, 0xff), fc.nat(255));
const payload = fc.array(byte, { maxLength: 80, size: 'max' }).map((bytes) => Buffer.from(bytes));

function wireOf(bytes: Buffer, chunkLength: number) {
  const stream = new PassThrough();
  const unchanged = () => stream;
  const socket = Object.assign(stream, { setNoDelay: unchanged, setKeepAlive: unchanged });
  for (let offset = 0; offset < bytes.length; offset += chunkLength)
    stream.write(bytes.subarray(offset, offset + chunkLength));
  return new Wire(socket.end() as unknown as Socket);
}

test('MySQL packets are reassembled correctly from socket chunks of any size', () =>
  fc.assert(
    fc.property(fc.array(payload), fc.integer({ min: 1, max: 200 }), async (payloads, length) => {
      const wire = wireOf(frame(payloads), length);
      for (const one of payloads) assert.deepEqual(await wire.read(), one);
      await assert.rejects(wire.read(), ConnectionLost);
    }),
  ));

test('a malformed login fails only with ProtocolError', () =>
  fc.assert(
    fc.property(payload, (bytes) => {
      for (const parse of [parseLogin, parseGreeting, parseChangeUser]) {
        try {
          parse(bytes, 0);
        } catch (error) {
          assert.ok(error instanceof ProtocolError, String(error));
        }
      }
    }),
    { numRuns: 5000 },
  ));

test('parsing a malformed MySQL response throws no error other than ProtocolError or ConnectionLost', () =>
  fc.assert(
    fc.property(fc.array(payload), fc.constantFrom(3, 4, 9, 22), async (payloads, type) => {
      await readResponse(wireOf(frame(payloads), 1000), { type, status: 0 }).catch((error) =>
        assert.ok(error instanceof ProtocolError || error instanceof ConnectionLost, String(error)),
      );
    }),
    { numRuns: 2000 },
  ));
