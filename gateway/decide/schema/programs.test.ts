import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalogOf } from '../../testing/described.ts';
import { atOnce } from '../../turns.ts';
import { effectsOf } from './effects.ts';
import type { Program } from './programs.ts';

for (const [body, expected] of [
  ["RETURN GET_LOCK('a', 0)", true],
  ["RETURN `get_lock` /* why */ ('a', 0)", true],
  ['SELECT a INTO @x FROM t', true],
  ['SELECT a, b INTO /* both */ v, @x FROM t', true],
  ["DO 'it's', @x := 1", true],
  ['GET DIAGNOSTICS @n = NUMBER', true],
  ['CALL p(@out)', true],
  ['CREATE TEMPORARY TABLE t SELECT 1', true],
  ['CREATE TEMPORARY TABLE t (a INT)', false],
  ['SET @x = 1; SET @y := 2; SET v := @x', false],
  ['INSERT INTO audit VALUES (@who, @@hostname)', false],
  ['INSERT INTO audit SET who = @who', false],
  ["SELECT a INTO v FROM t; CALL p(@@port, 'a@example.com')", false],
] as const)
  test(`a stored program with ${body} ${expected ? 'leaves' : 'does not leave'} state that session tracking misses`, () => {
    assert.equal(effectsOf(body).effects.has('leavesState'), expected);
  });

const program = (kind: Program['kind'], qualified: string, body: string): Program => {
  const [schema = '', name = ''] = qualified.split('.');
  return { schema, name, kind, handle: name, body };
};
const hazardsOf = (programs: Program[]) => catalogOf(programs).hazards;
const LOCKING = program('procedure', 'a.take', "DO GET_LOCK('x', 0)");

test('a procedure that calls GET_LOCK() is not flagged as leaving untracked session state, unless another stored program calls it', () => {
  const others = [
    program('function', 'a.f', 'RETURN mistake()'),
    program('function', 'b.f', 'CALL take()'),
  ];
  assert.deepEqual(hazardsOf([LOCKING, ...others]), []);
});

test('a procedure that runs PREPARE is flagged as leaving untracked session state, unless the procedure deallocates the statement', () => {
  const prepare = 'PREPARE s FROM @sql; EXECUTE s;';
  const hazards = hazardsOf([
    program('procedure', 'a.keeps', `${prepare} DEALLOCATE PREPARE other`),
    program('procedure', 'a.frees', `${prepare} DEALLOCATE PREPARE s`),
  ]);
  assert.deepEqual(
    hazards.map(({ handle }) => handle),
    ['keeps'],
  );
});

test('a function, trigger or view is flagged as leaving untracked session state if it reaches GET_LOCK() through other stored programs, even across schemas', () => {
  const hazards = hazardsOf([
    program('view', 'c.v', 'select `b`.`f`() AS `f`'),
    program('function', 'b.f', 'BEGIN DELETE FROM a.item; RETURN 1; END'),
    { ...program('trigger', 'a.on_delete', 'CALL take()'), handle: 'item' },
    LOCKING,
  ]);
  assert.deepEqual(
    hazards.map(({ schema, handle, source }) => `${schema}.${handle} ${source}`),
    ['c.v', 'b.f', 'a.item'].map((name) => `${name} procedure a.take`),
  );
});

test("a stored program's use of LAST_INSERT_ID() is detected, and LAST_INSERT_ID(5) counts as leaving untracked session state only in a view", () => {
  assert.deepEqual([...effectsOf('SELECT LAST_INSERT_ID( )').effects], ['lastInsertId']);
  assert.deepEqual([...effectsOf('RETURN LAST_INSERT_ID(5)').effects], []);
  assert.deepEqual([...effectsOf('select last_insert_id(5)', true).effects], ['leavesState']);
});

test("the gateway looks up a statement's stored programs in the default schema, and in every schema that the statement names", () => {
  const catalog = catalogOf(['a.F', 'b.f', 'a.größe'].map((name) => program('function', name, '')));
  const named = (...names: string[]) =>
    catalog.namedBy(new Set(names), 'a').map(({ schema, name }) => `${schema}.${name}`);
  assert.deepEqual([named('g'), named('f'), named('b', 'f')], [[], ['a.F'], ['a.F', 'b.f']]);
  assert.deepEqual(named(Buffer.from('größe').toString('latin1')), ['a.größe']);
});

test('tenants whose schemas have hyphens in their names do not share their programs', () => {
  const catalog = catalogOf(
    ['t-1', 't-2']
      .flatMap((schema) => [
        program('function', `${schema}.f`, 'RETURN g()'),
        program('function', `${schema}.g`, schema === 't-1' ? 'RETURN `t-3`.h()' : 'RETURN 1'),
      ])
      .concat(program('function', 't-3.h', 'RETURN 1')),
  );
  const reached = (schema: string) =>
    catalog.reachedBy(new Set(['f']), schema).map((one) => `${one.schema}.${one.name}`);
  assert.deepEqual(reached('t-1'), ['t-1.f', 't-1.g', 't-3.h']);
  assert.deepEqual(reached('T-2'), ['t-2.f', 't-2.g']);
});

test('a new listing keeps the catalog if nothing has changed, and otherwise leaves the old one intact', () => {
  const caller = program('function', 'a.f', 'CALL take()');
  const old = catalogOf([caller, LOCKING]);
  assert.equal(atOnce(old.replacedBy([{ ...caller }, { ...LOCKING }])), old);
  assert.deepEqual(atOnce(old.replacedBy([caller, { ...LOCKING, body: 'DO 1' }])).hazards, []);
  assert.deepEqual(
    old.hazards.map(({ handle }) => handle),
    ['f'],
  );
});

test('the steps of building a catalog grow linearly with the number of tenants', () => {
  const stepsFor = (tenants: number) => {
    const programs = Array.from({ length: tenants }, (_, n) => [
      program('trigger', `t-${n}.item`, 'DELETE FROM log'),
      program('trigger', `t-${n}.log`, 'DO @n := 1'),
    ]);
    return [...catalogOf([]).replacedBy(programs.flat())].length;
  };
  assert.deepEqual([stepsFor(100), stepsFor(1000)], [700, 7000]);
});
