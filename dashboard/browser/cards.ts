import type { Part, State, Step, Verdict } from '../protocol.ts';
import { FAULTS } from '../world/faults.ts';
import { counted } from '../world/gateway.ts';
import { isDown } from '../world/shards.ts';
import type { Sample } from '../world/traffic.ts';
import {
  backupText,
  clock,
  type Headline,
  lasting,
  number,
  problemOf,
  reasonOf,
  SAYS,
  span,
  troubleOf,
} from '../world/words.ts';
import type { World } from '../world/world.ts';
import { all, byId, escaped, fill, sign, write } from './elements.ts';

/** The data that is needed to draw the cards, in addition to the `World` view model. */
export interface Now {
  /** The time being displayed, which is earlier than `now` during slow motion. */
  readonly at: number;
  readonly now: number;
  /** The test clients' traffic, or null if it is unknown. */
  readonly sample: Sample | null;
  readonly isUnheard: boolean;
}

/** Draws the status bar at the top. It shows live values even during slow motion. */
export function drawVerdict(world: World, { now, sample, isUnheard }: Now): void {
  const { verdict, load } = world;
  const isUnknown = isUnheard || (world.mode !== 'demo' && world.parts.size === 0);
  const words = isUnknown ? 'Unknown' : servingOf(world);
  const isWorking = ['Serving', 'Running', 'Holding'].includes(words);
  const isRight = isWorking && (verdict === null || hasNoError(verdict));
  byId('verdict').dataset['serving'] = words === 'Unknown' ? 'unknown' : String(isRight);
  const icon = isRight ? '#sign-yes' : '#sign-open';
  const use = byId('verdict').querySelector('use');
  if (use?.getAttribute('href') !== icon) use?.setAttribute('href', icon);
  write('serving', words);
  const source = load === 'off' ? 'test load is off' : rateOf(sample);
  const rate =
    world.mode === 'read-only' ? 'read-only' : world.isDatabaseOnly ? 'database only' : source;
  write('rate', isUnheard ? 'no connection to holdfast' : rate);
  const failed = verdict === null ? '' : `, ${verdict.failed} failed`;
  const title = `holdfast: ${words.toLowerCase()}${failed}`;
  if (document.title !== title) document.title = title;
  if (verdict !== null) drawFigures(verdict, now, world.shards.length > 0);
}

type Serving =
  | 'Serving'
  | 'Running'
  | 'Degraded'
  | 'Holding'
  | 'No primary'
  | 'Not serving'
  | 'Unknown';

function servingOf(world: World): Serving {
  const byLayers = servingOfLayers(world);
  if (world.load !== 'off' || byLayers === 'Not serving') return byLayers;
  // Without test clients, only the state of the processes is known.
  const { shards } = world;
  const hasPrimary = (one: World): boolean => one.whoIs('primary') !== null;
  const without = (shards.length > 0 ? shards : [world]).filter((one) => !hasPrimary(one));
  // Only the operator reports roles, so without it a primary may exist.
  if (without.length > 0)
    return without.some(({ epoch }) => epoch !== null) ? 'No primary' : 'Unknown';
  const isWell = (part: Part): boolean =>
    part.state === 'up' && part.alert === undefined && troubleOf(part) === '';
  return [...world.parts.values()].every(isWell) ? 'Running' : 'Degraded';
}

function servingOfLayers(world: World): Serving {
  const isUp = (kind: string): boolean => world.names(kind).some((name) => world.is(name, 'up'));
  if (world.isDatabaseOnly) {
    if (world.names('gateway').length > 0 && !isUp('gateway')) return 'Not serving';
    const { shards } = world;
    if (shards.length > 0 ? !shards.some(isDown) : world.whoIs('primary') !== null)
      return 'Serving';
    return isUp('gateway') ? 'Holding' : 'Not serving';
  }
  const layers = world.isSimulated ? ['mysql'] : ['nginx', 'web'];
  const isReachable = world.virtualIp === null || world.holder !== null;
  return isReachable && layers.every(isUp) ? 'Serving' : 'Not serving';
}

const hasNoError = ({ failed, lost, twice, wrongReads }: Verdict): boolean =>
  failed + lost + twice + wrongReads === 0;

function rateOf(sample: Sample | null): string {
  if (sample === null) return '';
  const { reads, writes, held } = sample;
  return `${number(reads + writes)} requests/s${held > 0 ? `, ${number(held)} waiting` : ''}`;
}

function drawFigures(verdict: Verdict, now: number, isSharded: boolean): void {
  const { failed, requests, endedWithEdge, lost, acknowledged, twice, longestPauseMs } = verdict;
  const ended = endedWithEdge > 0 ? `; ${endedWithEdge} lost with a failed nginx` : '';
  figure('failed', failed, `of ${number(requests)}${ended}`);
  figure('lost', lost, `of ${number(acknowledged)} acknowledged`);
  figure('twice', twice, comparisonOf(verdict, now));
  if (longestPauseMs === null) return;
  const what = isSharded ? 'pause of all shards at once' : 'longest pause in writes';
  drawSpan('pause', longestPauseMs, { what, more: 'between two acknowledgments' });
}

function comparisonOf({ wrongReads, comparedAt, comparedRows }: Verdict, now: number): string {
  if (wrongReads > 0) return `${wrongReads} reads were staler than allowed`;
  if (comparedAt === null) return 'no rows verified yet';
  const what = comparedRows === 0 ? 'no rows to verify' : 'all rows verified';
  return `${what} ${((now - comparedAt) / 1000).toFixed(1)} s ago`;
}

/** Draws an error counter, and highlights it if it is not 0. */
function figure(id: string, value: number, of: string): void {
  write(id, number(value));
  write(`${id}-of`, of);
  byId(id).parentElement?.classList.toggle('zero', value === 0);
  byId(id).parentElement?.classList.toggle('wrong', value > 0);
}

interface Legend {
  readonly what: string;
  readonly more: string;
}

function drawSpan(id: string, ms: number, { what, more }: Legend): void {
  const [value, unit] = span(ms);
  fill(byId(id), `<dt>${unit} ${what}</dt><dd>${value}</dd><dd class="of">${more}</dd>`);
  byId(id).classList.remove('none');
}

export function drawHeadline({ title, text, mark, button }: Headline): void {
  write('headline', title);
  const marked = mark === undefined ? '' : `<mark>${mark}</mark> `;
  fill(byId('explanation-text'), `${marked}${escaped(text)}`);
  const part = button?.part === undefined ? '' : ` data-part="${button.part}"`;
  const help =
    button === undefined ? '' : `<button data-do="${button.do}"${part}>${button.text}</button>`;
  // The button has its own element because the text is replaced on every frame, and a button that
  // is replaced while pressed receives no click event.
  fill(byId('explanation-help'), help);
}

/**
 * Draws the component cards, the operator's reason for its decision, and the client traffic. The
 * style sheet determines the appearance of each state.
 */
export function drawCards(world: World, { sample, at }: Now): void {
  for (const card of all('.part')) drawPart(world, card);
  if (world.isUnmeasured) write('queue', '');
  else drawQueue(sample?.held ?? 0, world.verdict?.writers ?? 1);
  write('reads', sample === null ? '–' : `${number(sample.reads)}/s`);
  write('writes', sample === null ? '–' : `${number(sample.writes)}/s`);
  write('reason', reasonOf(world));
  write('backup', backupText(world, at));
  const master = world.whoIs('master');
  const agreement =
    master === null
      ? 'Electing a new master.'
      : `Monitoring the master, <span>${escaped(master)}.</span>`;
  if (!world.isSimulated) fill(byId('agreement'), agreement);
  drawFailover(world, at);
  drawSteps(world);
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
  const waiting = `${number(held)} ${held === 1 ? 'write' : 'writes'} waiting`;
  const text = held > 0 ? waiting : 'no writes waiting';
  byId('queue').dataset['holds'] = String(held > 0);
  fill(byId('queue'), `${text}<svg viewBox="0 0 156 8" aria-hidden="true">${dots.join('')}</svg>`);
}

function drawFailover(world: World, at: number): void {
  const run = world.failover;
  byId('failover').classList.toggle('none', run === null);
  if (run === null) {
    write('since', 'Steps of a failover');
    const hint =
      world.mode === 'demo' ? 'kill the primary to see one' : 'none while this page was open';
    fill(byId('failover'), `<dt>last failover</dt><dd>–</dd><dd class="of">${hint}</dd>`);
    return;
  }
  const { from, to, how, beganAt, tookMs } = run;
  const done = how === null ? 'was lost' : FAULTS[how].done;
  write('since', `Since ${from} ${done}${to === null ? '' : `, ${clock(beganAt)}`}`);
  const what = tookMs === null ? 'failing over' : 'last failover';
  const more = world.withShard(`${from} → ${to ?? '…'}`);
  drawSpan('failover', tookMs ?? Math.max(0, at - beganAt), { what, more });
}

/** Substitute icons for the states that have no icon of their own. */
const ICONS: Partial<Readonly<Record<State, string>>> = { starting: 'healing', ending: 'dead' };

function drawPart(world: World, card: HTMLElement): void {
  const part = world.parts.get(card.id);
  if (part === undefined) return;
  const { name, state, role, clients } = part;
  const trouble = state === 'up' ? troubleOf(part) : '';
  const label = SAYS[state] || trouble;
  const says =
    state === 'fenced' && world.failover !== null
      ? `fenced off from ${world.failover.from}`
      : (name.startsWith('mysql') ? SAYS[state] : label) || role;
  Object.assign(card.dataset, { state, role: state === 'up' ? role : '', trouble });
  // Small cards have no room for a state label, so the state is also a tooltip.
  card.title = problemOf(part) || label;
  const use = card.querySelector('use');
  const icon = `#sign-${trouble === '' ? (ICONS[state] ?? state) : 'cut'}`;
  if (use !== null && use.getAttribute('href') !== icon) use.setAttribute('href', icon);
  const roleAt = card.querySelector('.role');
  const factAt = card.querySelector('.fact');
  if (roleAt !== null) fill(roleAt, says);
  if (factAt === null) return;
  if (name.startsWith('mysql')) fill(factAt, trouble || lagOf(part));
  else if (name.startsWith('operator')) fill(factAt, label || dutyOf(world, part));
  else if (name.startsWith('gateway')) fill(factAt, label || loadOf(world, name));
  else fill(factAt, label || (clients === null ? '' : counted(clients, 'client')));
}

function loadOf({ gateway }: World, name: string): string {
  const connections = gateway?.connections[name];
  return connections === undefined ? '' : counted(connections, 'client');
}

/** The caption of an operator's card: the epoch for the active operator, otherwise "standby". */
const dutyOf = ({ epoch }: World, { role }: Part): string =>
  role === 'stands by' ? 'standby' : epoch === null ? '' : `epoch ${epoch}`;

function lagOf({ state, role, lagSeconds, missing, alert }: Part): string {
  if (alert !== undefined) return alert;
  if (state === 'healing' && missing !== null && missing > 0) {
    // Show the lag in seconds instead of the number of unapplied transactions, because one large
    // transaction can take minutes.
    const seconds = lagSeconds ?? 0;
    return seconds >= 1 ? `lag ${number(seconds)}\u00a0s` : `${number(missing)} to apply`;
  }
  if (state !== 'up' || role !== 'replica' || lagSeconds === null) return '';
  return `lag ${lasting(lagSeconds * 1000)}`;
}

const MEANS: Readonly<Record<Step, string>> = {
  notice: 'the primary has failed',
  fence: 'so that it cannot commit',
  elect: 'the most advanced replica',
  promote: 'record a new epoch',
  release: 'the waiting writes',
};

function drawSteps({ failover: run }: World): void {
  const times = run?.times ?? {};
  const steps = Object.keys(MEANS) as Step[];
  const first = Math.max(0, (times.notice ?? 0) - 25);
  const last = Math.max(1, ...Object.values(times));
  const place = (ms: number): string =>
    (Math.max(0, (ms - first) / (last - first)) * 100).toFixed(1);
  const open = (name: Step): string => {
    const means = run === null ? `<span class="means">${MEANS[name]}</span>` : '';
    return `<li>${sign('open')}<b>${name}</b>${means}</li>`;
  };
  const done = (name: Step, from: number, to: number): string => {
    const bar = `<span class="bar" style="--from: ${place(from)}; --to: ${place(to)}"></span>`;
    return `<li class="done">${sign('yes')}<b>${name}</b>${bar}<time>${lasting(to)}</time></li>`;
  };
  fill(
    byId('steps'),
    steps
      .map((name, index) => {
        const before = times[steps[index - 1] ?? name];
        const ms = times[name];
        return ms === undefined
          ? open(name)
          : done(name, index === 0 ? first : (before ?? first), ms);
      })
      .join(''),
  );
}

const TONES: Readonly<Record<string, string>> = {
  dead: 'broken',
  frozen: 'broken',
  cut: 'broken',
  yes: 'good',
};

/** Draws the event log, newest entry first. */
export function drawLog({ log }: World): void {
  fill(
    byId('log'),
    log
      .toReversed()
      .map(({ at, sign: icon, text, more }) => {
        const small = more === '' ? '' : `<small>${escaped(more)}</small>`;
        const mark = sign(icon, TONES[icon]);
        return `<li><time>${clock(at)}</time>${mark}<span>${escaped(text)}</span>${small}</li>`;
      })
      .join(''),
  );
}
