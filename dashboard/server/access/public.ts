import type { DashboardEvent } from '../../protocol.ts';

/*
 * The allowlist of what a viewer without the key gets. A field that is not listed here is private,
 * and so is a value that does not have the listed form. Never list a field with free text: messages
 * can contain accounts, addresses, table names and statements.
 */

/** The form of a value: a primitive type, a grammar for a string, a list, or an object's fields. */
type Form = 'number' | 'boolean' | RegExp | readonly [Form] | { readonly [field: string]: Form };

/** A process or a pod. */
const NAME = /^[a-z]+(-[a-z\d]+){0,2}$/;
/** A role, a state or another keyword of holdfast. */
const WORD = /^[a-z]+(-[a-z]+){0,2}$/;
const STATE = /^(not running|(operator paused, )?[a-z-]+(, (refused|waiting))?)$/;
const CLUSTER =
  /^((epoch \d+, )?(no primary|standby site|primary mysql-\d+)|the operator is not responding)$/;
const TIME = /^[\d-]+T[\d:.]+Z$/;
const CHANGE = { from: NAME, to: NAME, cause: WORD, duration: /^[\d.]+ s$/ };

const numbers = (...fields: readonly string[]): Readonly<Record<string, Form>> =>
  Object.fromEntries(fields.map((field) => [field, 'number']));

const PUBLIC: Readonly<Partial<Record<DashboardEvent['kind'], Readonly<Record<string, Form>>>>> = {
  hello: { where: WORD, mode: WORD },
  beat: {},
  status: {
    view: {
      headline: { level: WORD, state: STATE, cluster: CLUSTER, since: TIME },
      parts: [
        {
          name: NAME,
          pod: NAME,
          role: WORD,
          state: WORD,
          level: WORD,
          fault: WORD,
          ...numbers('lagSeconds', 'clients'),
        },
      ],
      readers: [{ name: NAME, role: WORD, state: WORD, level: WORD, lagSeconds: 'number' }],
      site: { role: WORD, lagSeconds: 'number' },
      virtualIp: {
        holder: NAME,
        isBypassed: 'boolean',
        nodes: [{ name: NAME, priority: 'number', state: WORD }],
      },
      lastFailover: CHANGE,
      shards: [
        { level: WORD, situation: WORD, primary: NAME, members: [{ name: NAME, role: WORD }] },
      ],
    },
  },
  log: {
    entries: [
      {
        at: TIME,
        process: NAME,
        code: /^[A-Z_]+$/,
        isWarning: 'boolean',
        change: CHANGE,
        ...numbers('shard', 'times'),
      },
    ],
  },
  gateway: {
    gateway: {
      processes: [{ name: NAME, connections: 'number' }],
      waiting: 'number',
      counts: numbers('held', 'resume', 'replay', 'committed', 'abort', 'close'),
    },
  },
  fault: { part: NAME, fault: WORD },
  load: { load: WORD },
  traffic: { moments: [numbers('reads', 'writes', 'held', 'slowestRead', 'slowestWrite')] },
  verdict: {
    verdict: {
      ...numbers('requests', 'failed', 'endedWithEdge', 'acknowledged', 'writers', 'lost', 'twice'),
      ...numbers('wrongReads', 'comparedAt', 'comparedRows', 'longestPauseMs'),
    },
  },
};

const isList = (form: Form): form is readonly [Form] => Array.isArray(form);

function pick(form: Form, value: unknown): unknown {
  if (value === null) return null;
  if (typeof form === 'string') return typeof value === form ? value : undefined;
  if (form instanceof RegExp)
    return typeof value === 'string' && form.test(value) ? value : undefined;
  if (isList(form))
    return Array.isArray(value) ? value.flatMap((one) => pick(form[0], one) ?? []) : undefined;
  if (typeof value !== 'object') return undefined;
  return Object.fromEntries(
    Object.entries(form).map(([field, own]) => [field, pick(own, Reflect.get(value, field))]),
  );
}

/** Returns what a viewer without the key gets of an event, or undefined for nothing. */
export function publicPartOf(event: DashboardEvent): unknown {
  const fields = PUBLIC[event.kind];
  return fields && pick({ kind: WORD, at: 'number', shard: 'number', ...fields }, event);
}
