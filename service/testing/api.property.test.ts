import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Problem } from '../http/errors.ts';
import { resource } from '../property/fields-and-order.ts';
import { answeredTime, storedTime } from '../resource/field-types.ts';
import { Cursors } from '../resource/parameters.ts';

// A fixed seed keeps the generated cases reproducible.
fc.configureGlobal({ seed: 20_160_507 });

const cursors = new Cursors('a secret for tests only');
const id = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });

/** Asserts that `run` either succeeds or throws a 4xx Problem. */
function onlyProblems(run: () => unknown): void {
  try {
    run();
  } catch (error) {
    assert.ok(error instanceof Problem, String(error));
    assert.ok(error.status >= 400 && error.status < 500);
    JSON.stringify(error);
  }
}

test('a price with two decimal places survives a round trip through DECIMAL', async () => {
  const cents = fc.bigInt({ min: 0n, max: 999_999_999_999_999n });
  await fc.assert(
    fc.property(cents, (sum) => {
      const text = `${sum / 100n}.${String(sum % 100n).padStart(2, '0')}`;
      const values = resource.validate(JSON.parse(`{"address":"x","price":${text}}`));
      const stored = { id: 1, ...values, price: text };
      assert.equal(resource.toJson(stored), resource.toJson({ id: 1, ...values }));
      assert.equal(Number(text).toFixed(2), text);
      assert.equal(values.price?.toFixed(2), text);
    }),
  );
});

test('the API returns a timestamp with any UTC offset as the same instant, truncated to seconds', async () => {
  const moment = fc.integer({ min: Date.UTC(1001, 0, 1), max: Date.UTC(9998, 11, 31) });
  const offset = fc.integer({ min: -1439, max: 1439 });
  const twoDigits = (value: number): string => String(value).padStart(2, '0');
  await fc.assert(
    fc.property(moment, offset, (ms, minutes) => {
      const local = new Date(ms + minutes * 60_000).toISOString().slice(0, 23);
      const size = Math.abs(minutes);
      const zone = `${twoDigits(Math.trunc(size / 60))}:${twoDigits(size % 60)}`;
      const stored = storedTime(`${local}${minutes < 0 ? '-' : '+'}${zone}`);
      assert.ok(stored !== undefined);
      assert.equal(Date.parse(answeredTime(stored)), Math.floor(ms / 1000) * 1000);
    }),
  );
});

test('any pagination cursor decodes to the values that were encoded, and is rejected if one character is changed', async () => {
  const min = new Date('1000-01-01T00:00:00Z');
  const max = new Date('9999-12-31T23:59:59Z');
  const date = fc.option(fc.date({ min, max, noInvalidDate: true }));
  await fc.assert(
    fc.property(date, id, fc.nat(), (sold, number, place) => {
      const sortedBy = sold?.toISOString().slice(0, 19).replace('T', ' ') ?? null;
      const text = cursors.write({ sortedBy, id: number });
      assert.deepEqual(cursors.read(text), { sortedBy, id: number });
      const at = place % text.length;
      const changed = text.slice(0, at) + (text[at] === 'A' ? 'B' : 'A') + text.slice(at + 1);
      assert.equal(cursors.read(changed), undefined);
    }),
  );
});

test('any JSON request body is either rejected with a 4xx error, or yields a row that is unchanged by serializing and parsing it again', async () => {
  const key = fc.constantFrom(...Object.keys(resource.fields), 'id', '__proto__', 'constructor');
  const value = fc.oneof(
    fc.jsonValue(),
    fc.constant(null),
    fc.nat(),
    fc.string({ unit: 'binary' }),
  );
  const body = fc.oneof(fc.jsonValue(), fc.dictionary(fc.oneof(key, fc.string()), value));
  await fc.assert(
    fc.property(body, id, (sent, number) => {
      onlyProblems(() => resource.validate(sent));
      onlyProblems(() => {
        const serialized = resource.toJson({ id: number, ...resource.validate(sent, number) });
        const again = resource.validate(JSON.parse(serialized), number);
        assert.equal(resource.toJson({ id: number, ...again }), serialized);
      });
    }),
  );
});
