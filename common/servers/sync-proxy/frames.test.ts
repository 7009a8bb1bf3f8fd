import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Frames } from './frames.ts';

const LONG = 'ef'.repeat(258);
const COMPRESSED = ['0100000302', '05000000000000010000000e', `02010000000000${LONG}`];
/** The frames of a connection in hexadecimal, beginning with the login. */
const CONNECTIONS = {
  plaintext: ['0400000100020000', '00000003', `02010000${LONG}`, '02000000ef01'],
  TLS: ['0400000120080000', '160301000101', `1703030102${LONG}`, '1703030002ef01'],
  zlib: ['0400000120020000', ...COMPRESSED],
  zstd: ['0400000100020004', ...COMPRESSED],
};

for (const [name, hex] of Object.entries(CONNECTIONS)) {
  test(`${name}: returns exactly the complete frames, for reads of any size`, () => {
    const all = Buffer.from(hex.join(''), 'hex');
    const ends = hex.map((_, index) => hex.slice(0, index + 1).join('').length / 2);
    for (let size = 1; size <= all.length; size += 1) {
      const frames = new Frames();
      let returned = '';
      for (let at = 0; at < all.length; at += size) {
        returned += frames.complete(all.subarray(at, at + size)).toString('hex');
        const end = ends.findLast((one) => one <= at + size) ?? at + size;
        assert.equal(returned, all.toString('hex', 0, end));
      }
    }
  });
}
