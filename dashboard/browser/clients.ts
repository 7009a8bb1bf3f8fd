import type { Verdict } from '../protocol.ts';
import { counted, number, span } from '../words.ts';
import { byId, fill, write } from './elements.ts';
import type { Received } from './received.ts';
import type { Sample } from './traffic.ts';

/**
 * Draws the test clients' traffic and results. They are totals, and say nothing about the state.
 * @param sample their current traffic, or null if it is unknown
 */
export function drawClients(got: Received, now: number, sample: Sample | null): void {
  const { verdict, loadRefusal, clientProblem } = got;
  write('rate', rateOf(got, sample));
  write('reads', sample === null ? '–' : `${number(sample.reads)}/s`);
  write('writes', sample === null ? '–' : `${number(sample.writes)}/s`);
  if (got.isUnmeasured) write('queue', '');
  else drawQueue(sample?.held ?? 0, verdict?.writers ?? 1);
  const problem = loadRefusal ?? clientProblem;
  write('client-problem', problem === undefined ? '' : `Test clients: ${problem}`);
  byId('client-problem').title = problem ?? '';
  if (verdict !== null) drawFigures(verdict, now, got.whole?.shards !== undefined);
}

function rateOf({ hello, isDatabaseOnly, load }: Received, sample: Sample | null): string {
  if (hello?.mode === 'read-only') return 'read-only';
  if (isDatabaseOnly) return 'database only';
  if (load === 'off') return 'test load is off';
  return sample === null ? '' : `${number(sample.reads + sample.writes)} requests/s`;
}

function drawFigures(verdict: Verdict, now: number, isSharded: boolean): void {
  const { failed, requests, endedWithEdge, lost, acknowledged, twice, longestPauseMs } = verdict;
  const ended = endedWithEdge > 0 ? `; ${endedWithEdge} lost with a failed nginx` : '';
  figure('failed', failed, `of ${number(requests)}${ended}`);
  figure('lost', lost, `of ${number(acknowledged)} acknowledged`);
  figure('twice', twice, comparisonOf(verdict, now));
  if (longestPauseMs === null) return;
  const [value, unit] = span(longestPauseMs);
  const what = isSharded ? 'pause of all shards at once' : 'longest pause in writes';
  const more = 'as the test clients saw it';
  fill(byId('pause'), `<dt>${unit} ${what}</dt><dd>${value}</dd><dd class="of">${more}</dd>`);
  byId('pause').classList.remove('none');
}

function comparisonOf({ wrongReads, comparedAt, comparedRows }: Verdict, now: number): string {
  if (wrongReads > 0) return `${wrongReads} reads were staler than allowed`;
  if (comparedAt === null) return 'no rows verified yet';
  const what = comparedRows === 0 ? 'no rows to verify' : 'all rows verified';
  return `${what} ${number(Math.max(0, now - comparedAt) / 1000)} s ago`;
}

/** Draws an error counter, and highlights it if it is not 0. */
function figure(id: string, value: number, of: string): void {
  write(id, number(value));
  write(`${id}-of`, of);
  byId(id).parentElement?.classList.toggle('zero', value === 0);
  byId(id).parentElement?.classList.toggle('wrong', value > 0);
}

const DOTS = 16;

/** Draws the number of waiting writes, and a row of dots for the share of writers that wait. */
function drawQueue(held: number, writers: number): void {
  const lit = Math.ceil((held / Math.max(1, writers)) * DOTS);
  const dots = Array.from(
    { length: DOTS },
    (_, index) =>
      `<circle cx="${4 + index * 9.85}" cy="4" r="3.6"${index < lit ? ' class="on"' : ''}/>`,
  );
  const text = held > 0 ? `${counted(held, 'write')} waiting` : 'no writes waiting';
  byId('queue').dataset['holds'] = String(held > 0);
  fill(byId('queue'), `${text}<svg viewBox="0 0 156 8" aria-hidden="true">${dots.join('')}</svg>`);
}
