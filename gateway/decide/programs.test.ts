import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hazardsOf, leavesState, type Program } from './programs.ts';

for (const [body, expected] of [
  ["RETURN GET_LOCK('a', 0)", true],
  ["RETURN `get_lock` /* why */ ('a', 0)", true],
  ['SELECT a INTO @x FROM t', true],
  ['SELECT a, b INTO /* both */ v, @x FROM t', true],
  ["DO 'it's', @x := 1", true],
  ['GET DIAGNOSTICS @n = NUMBER', true],
  ['CALL p(@out)', true],
  ['SET @x = 1; SET @y := 2; SET v := @x', false],
  ['INSERT INTO audit VALUES (@who, @@hostname)', false],
  ['INSERT INTO audit SET who = @who', false],
  ["SELECT a INTO v FROM t; CALL p(@@port, 'a@example.com')", false],
] as const)
  test(`${body} ${expected ? 'leaves' : 'does not leave'} hidden state`, () => {
    assert.equal(leavesState(body), expected);
  });

const program = (kind: Program['kind'], qualified: string, body: string): Program => {
  const [schema = '', name = ''] = qualified.split('.');
  return { schema, name, kind, handle: name, body };
};
const LOCKING = program('procedure', 'a.take', "DO GET_LOCK('x', 0)");

test('a procedure that no other program calls is no hazard', () => {
  const others = [
    program('function', 'a.f', 'RETURN mistake()'),
    program('function', 'b.f', 'CALL take()'),
  ];
  assert.deepEqual(hazardsOf([LOCKING, ...others]), []);
});

test('a hazard is followed through calls, triggers and views, across schemas', () => {
  const hazards = hazardsOf([
    program('view', 'c.v', 'select `b`.`f`() AS `f`'),
    program('function', 'b.f', 'BEGIN DELETE FROM a.item; RETURN 1; END'),
    { ...program('trigger', 'a.on_delete', 'CALL take()'), handle: 'item' },
    LOCKING,
  ]);
  assert.deepEqual(
    hazards.map(({ schema, effect, source }) => `${schema} ${effect} ${source}`),
    ['a', 'b', 'c'].map((schema) => `${schema} leavesState procedure a.take`),
  );
});

test('reading LAST_INSERT_ID() is a hazard, and setting it is not', () => {
  const programs = [
    program('procedure', 'a.p', 'SELECT LAST_INSERT_ID( )'),
    program('function', 'b.f', 'RETURN LAST_INSERT_ID(5)'),
  ];
  assert.deepEqual(hazardsOf(programs), [
    { schema: 'a', effect: 'readsLastInsertId', source: 'procedure a.p' },
  ]);
});
