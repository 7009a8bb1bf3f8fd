import { CAPABILITY_NAMES } from './client/login.ts';
import { hasFault, MODES, query, RETRIES, TIMINGS } from './script.ts';
import type { Parameter, ScriptedSession, Step } from './script.ts';

const indent = (sql: string): string => sql.replaceAll('\n', '\n  ');
const unindent = (text: string): string => text.replaceAll('\n  ', '\n');

export function formatStep(step: Step): string {
  if (step.kind === 'query') return step.statements.map(indent).join('\n; ');
  return [
    `-- ${step.kind.toUpperCase()}`,
    ...('name' in step ? [step.name] : []),
    ...('sql' in step ? [indent(step.sql)] : []),
    ...('values' in step ? [JSON.stringify(step.values)] : []),
  ].join(' ');
}

/**
 * Serializes a test session as a .sql file that the oracle can rerun. See docs/internals/testing.md
 * for the format.
 */
export function formatSession(
  { script, mode, at, timing }: ScriptedSession,
  comment: string,
): string {
  const steps = script.steps.map(formatStep);
  return [
    ...comment.split('\n').map((line) => `# ${line}`),
    '-- SCHEMA',
    ...script.schema,
    '-- ROWS',
    ...script.rows,
    ['-- SESSION', mode, script.isPlain && 'plain', script.retry, ...script.capabilities]
      .filter(Boolean)
      .join(' '),
    ...(hasFault(mode) ? steps.toSpliced(at, 0, `-- FAULT ${timing}`) : steps),
    '',
  ].join('\n');
}

function parseStep(text: string): Step {
  const [, directive = '', rest = ''] = /^-- ([A-Z]+) ?(.*)$/s.exec(unindent(text)) ?? [];
  const [, name = '', argument = ''] = /^(\w+) ?(.*)$/s.exec(rest) ?? [];
  const kind = directive.toLowerCase();
  if (kind === '') return query(...text.split('\n; ').map(unindent));
  if (kind === 'ping' || kind === 'reset' || kind === 'use') return { kind };
  if (kind === 'other') return { kind, sql: rest };
  if (kind === 'prepare') return { kind, name, sql: argument };
  if (kind === 'execute') return { kind, name, values: JSON.parse(argument) as Parameter[] };
  if (kind === 'close') return { kind, name };
  throw new Error(`Unknown directive: ${text}`);
}

const linesOf = (text: string): string[] => text.split(/\n(?! {2}|; )/).filter(Boolean);

export function parseSession(name: string, text: string): ScriptedSession {
  const sections = /^-- SCHEMA\n(.*?)^-- ROWS\n(.*?)^-- SESSION ([^\n]*)\n(.*)/ms.exec(text);
  const [, schema = '', rows = '', header = '', body = ''] = sections ?? [];
  const words = header.split(' ');
  const mode = MODES.find((one) => one === words[0]);
  if (mode === undefined)
    throw new Error(`${name} needs the lines -- SCHEMA, -- ROWS and -- SESSION ${MODES.join('|')}`);
  const lines = linesOf(body);
  const timing = TIMINGS.find((one) => lines.includes(`-- FAULT ${one}`));
  if (hasFault(mode) && timing === undefined)
    throw new Error(`${name} needs the line -- FAULT ${TIMINGS.join('|')}`);
  const at = hasFault(mode) ? lines.indexOf(`-- FAULT ${timing}`) : lines.length;
  const script = {
    name,
    schema: linesOf(schema),
    rows: linesOf(rows),
    capabilities: CAPABILITY_NAMES.filter((one) => words.includes(one)),
    steps: lines.toSpliced(at, 1).map(parseStep),
    isPlain: words.includes('plain'),
    retry: RETRIES.find((one) => words.includes(one)),
  };
  return { script, mode, at, timing: timing ?? 'idle' };
}
