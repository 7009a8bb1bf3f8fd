import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COM, MAX_PAYLOAD } from './constants.ts';
import { Inbox } from './inbox.ts';
import { frame } from './packets.ts';
import { withAdvisoryFlags } from './response.ts';
import { Scanner } from './scanner.ts';

const payloadsOf = (text: string): Buffer[] =>
  text.split(' ').map((one) => Buffer.from(one, 'hex'));
const hexOf = (payloads: Buffer[]): string => payloads.map((one) => one.toString('hex')).join(' ');

/** The response to the next pipelined command, which the scanner must not modify. */
const NEXT = frame(payloadsOf('00000002000000'));

/**
 * Feeds `bytes` to a Scanner in chunks that are split at the offsets in `cuts`.
 * @returns the payloads, grouped by flush; the last group holds those after the final flush
 */
function scanned(bytes: Buffer, cuts: readonly number[], type: number, limit: number) {
  const inbox = new Inbox();
  const scanner = new Scanner(inbox, { type, status: 2, usesCursor: type !== COM.query });
  const chunks = [0, ...cuts].map((cut, index) => bytes.subarray(cut, cuts[index]));
  const receive = (): void => {
    const chunk = chunks.shift() ?? assert.fail('It has missed the end');
    if (chunk.length % 2 === 0) inbox.append(chunk, chunk.length);
    else inbox.adopt(Buffer.from(chunk));
  };
  const parts: Buffer[][] = [];
  for (let stop = scanner.scan(limit); stop !== 'done'; stop = scanner.scan(limit)) {
    if (stop === 'starved') receive();
    else parts.push(scanner.flush().payloads());
    if (stop === 'file') parts.push([inbox.take(6, 4)]);
  }
  while (chunks.length > 0) receive();
  assert.deepEqual(inbox.take(inbox.length), NEXT);
  const { response } = scanner;
  return { response, parts: [...parts, withAdvisoryFlags(response).payloads()] };
}

/** An empty info string, followed by a session tracker that reports the GTID `g`. */
const TRACKED = '00050303000167';

const CASES = [
  {
    name: 'an OK loses its trackers',
    sent: `00fc00010702400100${TRACKED}`,
    expected: '00fc00010702000100',
    facts: { affectedRows: 256n, insertId: 7n, warnings: 1, tracked: { gtids: ['g'] } },
  },
  {
    name: 'an OK keeps its info and its advisory flags',
    sent: '00010022400000026869050303000167',
    expected: '00010022000000026869',
    facts: { info: 'hi', status: 2 },
  },
  {
    name: 'rows get EOF packets, also if they begin like an OK or a file request',
    sent: `02 0361 0362 0000 fbfb fe000023400300${TRACKED}`,
    expected: '02 0361 0362 fe00000300 0000 fbfb fe03002300',
    facts: { affectedRows: -1n, status: 3, tracked: { gtids: ['g'] } },
  },
  {
    name: 'each result has its own status',
    sent: `0001002a400000${TRACKED} 01 0361 0178 fe00000a100000 00000002000000`,
    expected: '0001002a000000 01 0361 fe00000a10 0178 fe00000a10 00000002000000',
    facts: { results: 3 },
  },
  {
    name: 'an error ends the rows',
    sent: '01 0361 0178 ff250578',
    expected: '01 0361 fe00000200 0178 ff250578',
    facts: { results: 0 },
  },
  {
    name: 'a handled error ends the rows with an EOF packet',
    sent: '01 0361 0178 fe00002a00 00000002000000',
    expected: '01 0361 fe00000a00 0178 fe00002a00 00000002000000',
    facts: { results: 2 },
  },
  {
    name: 'a cursor has one EOF packet, even if its columns exceed the limit',
    type: COM.execute,
    limit: 5,
    sent: '01 0361 fe000042000100',
    expected: '01 0361 fe01004200',
    facts: { hasCursor: true, status: 2 },
  },
  {
    name: 'an empty result of a procedure with a cursor has two EOF packets',
    type: COM.execute,
    sent: '01 0361 fe00004a000000 00000042000000',
    expected: '01 0361 fe00000a00 fe00004a00 00000042000000',
    facts: { hasCursor: false },
  },
  {
    name: 'OUT parameters over the limit keep their flag',
    type: COM.execute,
    limit: 5,
    sent: '01 0361 000001 fe00000a000000 01 0361 000002 fe00000a100000 00000002000000',
    expected:
      '01 0361 fe00000200 000001 | fe00000a00 01 0361 fe00000a10 000002 fe00000a10 00000002000000',
  },
  {
    name: 'a fetch has only rows',
    type: COM.fetch,
    sent: '000001 fe000082000000',
    expected: '000001 fe00008200',
    facts: { hasCursor: false },
  },
  {
    name: 'a preparation has parameters and columns',
    type: COM.prepare,
    sent: '000100000001000200000300 033f 033f 0361',
    expected: '000100000001000200000300 033f 033f fe03000200 0361 fe03000200',
  },
  {
    name: 'a field list has no column count',
    type: COM.fieldList,
    sent: '0361 fe000002000000',
    expected: '0361 fe00000200',
  },
  { name: 'statistics are one packet', type: COM.statistics, sent: '5570', expected: '5570' },
  {
    name: 'a file request follows the earlier results',
    sent: '0000000a000000 fb66 00010002000000',
    expected: '0000000a000000 | fb66 | 00010002000000',
  },
  {
    name: 'the limit divides the rows in the same places',
    limit: 21,
    sent: '01 0361 0131 0132 0133 0134 0135 0136 fe000023000000',
    expected: '01 0361 fe00000200 0131 | 0132 0133 0134 0135 | 0136 fe00002300',
  },
];

for (const { name, sent, expected, type = COM.query, limit = Infinity, facts = {} } of CASES)
  test(`${name}, regardless of how the input is split into chunks`, () => {
    const bytes = Buffer.concat([frame(payloadsOf(sent)), NEXT]);
    const offsets = [...bytes.keys()];
    const pairs = offsets.flatMap((first) => offsets.slice(first).map((second) => [first, second]));
    for (const cuts of [offsets, ...pairs]) {
      const { parts, response } = scanned(bytes, cuts, type, limit);
      assert.equal(parts.map(hexOf).join(' | '), expected);
      assert.partialDeepStrictEqual(response, facts);
    }
  });

test('a row of 16 MiB or more does not end the result, even if its packets look like EOF or ERR', () => {
  const full = Buffer.alloc(MAX_PAYLOAD, 0xfe);
  for (const rest of payloadsOf(' fe000002000000 ff2505')) {
    const sent = [...payloadsOf('01 0361'), full, rest, ...payloadsOf('fe000002000000')];
    const bytes = Buffer.concat([frame(sent), NEXT]);
    const near = Array.from({ length: 25 }, (_, index) => index);
    const cuts = [...near, ...near.map((index) => MAX_PAYLOAD + index)];
    const [first = [], last = []] = scanned(bytes, cuts, COM.query, 1000).parts;
    assert.ok(first[3]?.equals(full));
    assert.equal(hexOf(last), `${rest.toString('hex')} fe00000200`);
  }
});
