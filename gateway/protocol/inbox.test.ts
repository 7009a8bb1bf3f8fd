import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Inbox } from './inbox.ts';

const step = fc.record({
  chunk: fc.uint8Array({ maxLength: 40, size: 'max' }),
  taken: fc.nat(40),
  returned: fc.nat(2),
});

test('bytes returned by take() are not overwritten until giveBack() releases them', () =>
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const inbox = new Inbox();
      const unread: number[] = [];
      const held: { view: Buffer; expected: number[] }[] = [];
      for (const { chunk, taken, returned } of steps) {
        inbox.append(Buffer.from(chunk), chunk.length);
        unread.push(...chunk);
        const next = unread.splice(0, taken);
        held.unshift({ view: inbox.take(next.length), expected: next });
        for (const { view, expected } of held) assert.deepEqual([...view], expected);
        for (const { view } of held.splice(returned, 1)) inbox.giveBack(view);
      }
    }),
  ));

test('an Inbox keeps reusing one buffer if the reader releases each chunk with giveBack()', () => {
  const inbox = new Inbox();
  const buffers = new Set<Buffer>();
  inbox.append(Buffer.alloc(1), 1);
  for (let count = 0; count < 20; count += 1) {
    inbox.append(Buffer.alloc(1000), 1000);
    inbox.giveBack(inbox.take(1000));
    buffers.add(inbox.bytes);
  }
  assert.equal(buffers.size, 1);
});
