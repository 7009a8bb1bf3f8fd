import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Context } from 'koa';
import { sendError } from './errors.ts';

/** The HTTP response when MySQL refuses a write with this error number. */
function responseTo(errno: number): { readonly status: number; readonly detail: string } {
  const ctx = { set: () => undefined, status: 0, body: '' };
  sendError(ctx as unknown as Context, Object.assign(new Error('Refused'), { errno }));
  const { detail } = JSON.parse(ctx.body) as { readonly detail: string };
  return { status: ctx.status, detail };
}

test('maps constraint violations to 409 or 422, and a missing table to 500', () => {
  const statuses = [1062, 1451, 1452, 3819, 1644].map((errno) => responseTo(errno).status);
  assert.deepEqual(statuses, [409, 409, 409, 422, 422]);
  assert.match(responseTo(1452).detail, /reference a row that does not exist/);
  assert.equal(responseTo(1146).status, 500, 'a missing table is a defect');
});
