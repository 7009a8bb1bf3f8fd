import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../random.ts';
import type { Part } from '../fault-parts.ts';
import { generateSiteFault, workingGatewaysOf, type SiteFault } from './generate.ts';

const BOTH = ['gateway-0', 'gateway-1'];
const SWITCH: Part = { kind: 'site switch' };

test('generates each kind of fault by itself and during a switch', () => {
  const random = new Random(1);
  const shapes = Array.from({ length: 2000 }, () => {
    const { site, parts } = generateSiteFault(random, { cuts: false, diskFaults: false });
    const isSwitch = parts[0]?.kind === 'site switch';
    const failures = parts.slice(isSwitch ? 1 : 0).map(({ kind }) => kind);
    if (isSwitch || site === 'standby') assert.doesNotMatch(failures.join(), /switch|re-seed/);
    return `${isSwitch ? 'switch + ' : ''}${site ?? failures[0] ?? 'nothing'}`;
  });
  const failures = ['link cut', 'link reset', 'reader', 'standby', 'writable'];
  assert.deepEqual(
    new Set(shapes),
    new Set([...failures, ...[...failures, 'nothing'].map((one) => `switch + ${one}`)]),
  );
});

test('only a failure of the writable site, or one during a switch, excuses its gateways', () => {
  const working = (site: SiteFault['site'], ...parts: Part[]) =>
    Object.values(workingGatewaysOf({ site, parts, staggerMs: 0, forMs: 0, isTruncating: false }));
  assert.deepEqual(working(undefined, SWITCH), [BOTH, BOTH]);
  assert.deepEqual(working('reader', { kind: 'pause', victims: ['reader-0'] }), [BOTH, BOTH]);
  assert.deepEqual(working(undefined, { kind: 'link cut', direction: 'inbound' }), [BOTH, []]);
  assert.deepEqual(working('standby', { kind: 'kill', victims: ['gateway-0'] }), [BOTH, []]);
  assert.deepEqual(working('writable', { kind: 'kill', victims: ['primary'] }), [BOTH, BOTH]);
  assert.deepEqual(working('writable', { kind: 'pause', victims: ['gateway-0'] }), [
    ['gateway-1'],
    [],
  ]);
  assert.deepEqual(working(undefined, SWITCH, { kind: 'link reset' }), [[], []]);
});
