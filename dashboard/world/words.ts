import type { Part, State } from '../protocol.ts';
import { FAULTS } from './faults.ts';
import { SLOWED } from './playhead.ts';
import { healthOf, isDown } from './shards.ts';
import type { Failover, World } from './world.ts';

/** The label of each state. A component that is `up` shows its role instead. */
export const SAYS: Readonly<Record<State, string>> = {
  up: '',
  dead: 'killed',
  frozen: 'frozen',
  cut: 'isolated',
  starting: 'starting',
  healing: 'catching up',
  fenced: 'fenced',
  promoting: 'taking over',
  ending: 'stopping',
};

/** The label of a component that runs but cannot do its work. Empty for a healthy one. */
export const troubleOf = ({ problem, isWithdrawn }: Part): string =>
  isWithdrawn === true ? 'withdrawn' : problem === undefined ? '' : 'problem';

/** A component's problem as a sentence, or an empty string. */
export const problemOf = ({ name, problem }: Part): string =>
  problem === undefined ? '' : `${name} ${problem.replace(/\.$/, '')}.`;

export const number = (value: number): string => Math.round(value).toLocaleString('en');

/** Formats a duration in milliseconds if it is below one second, otherwise in seconds. */
export const span = (ms: number): readonly [value: string, unit: string] =>
  ms < 999.5 ? [number(ms), 'ms'] : [(ms / 1000).toFixed(2), 's'];
export const lasting = (ms: number): string => span(ms).join('\u00a0');

/** The action of the headline's button. `on` and `leave` are used only by simulated scenarios. */
type Action = 'live' | 'back' | 'on' | 'leave';

/** The dashboard's headline, with its explanation and an optional button. */
export interface Headline {
  readonly title: string;
  readonly text: string;
  /** A highlighted label before the text. */
  readonly mark?: string;
  readonly button?: { readonly text: string; readonly do: Action; readonly part?: string };
}

/** The playback and connection state that {@link headlineOf} needs. */
export interface Moment {
  readonly at: number;
  readonly isSlow: boolean;
  /** When the event stream went silent (Unix ms), or null while it is connected. */
  readonly deafSince: number | null;
}

/** Formats a timestamp as local HH:MM:SS. */
export const clock = (at: number): string => new Date(at).toTimeString().slice(0, 8);

/** Returns the headline that summarizes the current state, with its explanation. */
export function headlineOf(world: World, moment: Moment): Headline {
  const headline = headlineOfShard(world, moment);
  return { ...headline, title: world.withShard(headline.title) };
}

function headlineOfShard(world: World, moment: Moment): Headline {
  const { deafSince } = moment;
  if (deafSince !== null) {
    const text = 'This is the last known state. The dashboard is trying to reconnect.';
    return { title: `No connection since ${clock(deafSince)}.`, text };
  }
  if (world.isFailingOver) return failingOver(world, moment);
  const blocked = [...world.parts.values()].find(({ alert }) => alert === 'writes blocked');
  if (blocked !== undefined) {
    const text = 'Select it to see the cause and the remedy.';
    return { title: `Writes are blocked on ${blocked.name}.`, text };
  }
  const other = world.shards.find((one, shard) => shard !== world.shard && isDown(one));
  if (other !== undefined) {
    const title = `Shard ${world.shards.indexOf(other)}: ${healthOf(other)}.`;
    return { title, text: 'Select it to see the cause.' };
  }
  const isUntouched = world.fault === null && world.failover === null;
  const troubled = [...world.parts.values()].find((one) => one.state === 'up' && troubleOf(one));
  // In a demonstration, the outcome of the viewer's own fault matters more.
  if (troubled !== undefined && (isUntouched || world.mode !== 'demo')) {
    const is = troubled.isWithdrawn === true ? 'is out of service' : 'has a problem';
    return { title: `${troubled.name} ${is}.`, text: problemOf(troubled) };
  }
  const headline = isUntouched ? invitation(world) : aftermath(world, moment);
  if (world.loadRefusal === '' || headline.button !== undefined) return headline;
  return { ...headline, mark: 'test load is off', text: world.loadRefusal };
}

function failingOver(world: World, { at, isSlow }: Moment): Headline {
  const { from = '', how = null, beganAt = at } = world.failover ?? {};
  const is = how === null ? 'gone' : FAULTS[how].is;
  const title = `${from} is ${is}. ${meanwhile(world)}`;
  const since = how === null || how === 'delete' ? 'that' : `it ${FAULTS[how].done}`;
  const text = `${lasting(at - beganAt)} after ${since}.`;
  if (!isSlow) return { title, text };
  const button = { text: 'Back to live', do: 'live' } as const;
  return { title, mark: `${SLOWED}× slow motion`, text, button };
}

function meanwhile(world: World): string {
  const { isSimulated, isDatabaseOnly, gateway, shards, load, failover, failedAt } = world;
  if (load === 'off') return 'There is no primary.';
  if (failedAt >= (failover?.beganAt ?? 0)) return 'Requests have failed.';
  if (shards.length > 0) return 'Its writes wait.';
  if (isDatabaseOnly && gateway !== null) return 'The gateway holds statements.';
  return isSimulated || isDatabaseOnly ? 'Writes wait.' : 'Writes wait, reads continue.';
}

function invitation(world: World): Headline {
  const { where, faults, hint, isDatabaseOnly, gateway } = world;
  if (world.mode !== 'demo') return summary(world);
  // Do not suggest that the viewer inject a fault, because a drill injects its own faults.
  if (faults.length === 0) return { title: hint, text: '' };
  if (where === 'simulation') {
    const text =
      'The real operator code runs here in your browser. Members, network and ' +
      'clients are simulated.';
    return { title: 'A database that repairs itself. Go on, break it.', text };
  }
  const actions = world.homeOf('mysql').faults.includes('cut')
    ? 'Kill, freeze or isolate'
    : 'Kill or freeze';
  const isUnused = gateway !== null && Object.values(gateway.connections).every((one) => one === 0);
  const connect = isUnused ? ' Connect an application to the gateway first.' : '';
  const text = isDatabaseOnly
    ? `${actions} any component with a click.${connect}`
    : `${actions} any component with a click: no client should notice. Nothing outside the demo is touched.`;
  const select = world.shards.length === 0 ? '' : `Shard ${world.shard} is selected. `;
  return { title: 'holdfast runs on your machine. Go on, break it.', text: `${select}${text}` };
}

/** The headline outside a demonstration, while the dashboard has seen no fault. */
function summary(world: World): Headline {
  const primary = world.whoIs('primary');
  const troubled = [...world.parts.values()].filter(({ state }) => state !== 'up');
  const text =
    troubled.length === 0
      ? 'Select a component to see its details.'
      : `${troubled.map(({ name, state }) => `${name}: ${SAYS[state]}`).join(', ')}.`;
  if (primary !== null) return { title: `${primary} is the primary.`, text };
  return { title: world.epoch === null ? 'The primary is unknown.' : 'There is no primary.', text };
}

/** What the test clients saw of a finished failover. Empty if they were not running. */
function outcomeOf({ verdict, failedAt }: World, run: Failover): readonly [string, string] {
  if (!run.isObserved || verdict === null || verdict.requests === 0) return ['', ''];
  const { failed } = verdict;
  const isComplete = run.isDrained && failedAt < run.beganAt;
  const waited = `${number(run.waited)} writes waited for the failover`;
  return [
    ` ${failed === 0 ? 'No request' : `${number(failed)} requests`} failed.`,
    run.waited === 0 ? '' : `${waited}${isComplete ? ' and then completed' : ''}. `,
  ];
}

/** For this long after a test write has succeeded, the service counts as available. */
const AVAILABLE_MS = 3000;

/** Whether test writes succeed since the last fault, and no request has failed recently. */
function isAvailable({ fault, failedAt }: World, at: number): boolean {
  const servedAt = fault?.servedAt ?? -Infinity;
  return at - servedAt < AVAILABLE_MS && at - failedAt > AVAILABLE_MS;
}

const GATEWAY_FAULT =
  'Only its own connections break. Their clients can reconnect to another gateway.';

function aftermath(world: World, { at }: Moment): Headline {
  const { fault, failover: run } = world;
  const help = helpFor(world);
  // Keep the failover as the headline, unless a fault was injected after the failover ended.
  // Compare timestamps instead of arrival order, because simultaneous faults are reported to the
  // dashboard in any order.
  const endedAt = (run?.beganAt ?? 0) + (run?.tookMs ?? 0);
  if (run !== null && run.to !== null && (fault === null || fault.at <= endedAt)) {
    const [outcome, waited] = outcomeOf(world, run);
    const old = world.parts.get(run.from);
    const fate = old === undefined ? '' : fateOf(old);
    const text = `${waited}${fate}`;
    const title = `${run.to} took over after ${lasting(run.tookMs ?? 0)}.${outcome}`;
    return { title, ...(help ?? { text }) };
  }
  if (fault === null) return { title: 'holdfast is running.', text: '' };
  const title = `${fault.part} ${FAULTS[fault.fault].done}.`;
  if (fault.part.startsWith('gateway')) return { title, ...(help ?? { text: GATEWAY_FAULT }) };
  if (world.virtualIp !== null && fault.part.startsWith('nginx')) {
    const text = 'The healthy nginx with the highest priority holds the address.';
    return {
      title: `${title} ${world.holder ?? 'No nginx'} holds the virtual IP.`,
      ...(help ?? { text }),
    };
  }
  const next = world.mode === 'demo' ? 'Break something else, or two things at once.' : '';
  const text =
    world.isSimulated || world.isDatabaseOnly || world.whoIs('master') !== null
      ? next
      : 'Reads go to MySQL until a new Redis master is elected.';
  const available = isAvailable(world, at) ? ' The service is still available.' : '';
  return { title: `${title}${available}`, ...(help ?? { text }) };
}

/** Offers a recovery button for the first component that will not recover automatically. */
function helpFor(world: World): Pick<Headline, 'text' | 'button'> | undefined {
  const { parts, isSimulated, faults } = world;
  const stays = ({ state }: Part): boolean =>
    state === 'frozen' || state === 'cut' || (state === 'dead' && isSimulated);
  const away = [...parts.values()].find(stays);
  if (away === undefined || faults.length === 0) return undefined;
  const state = away.state === 'dead' ? 'dead' : SAYS[away.state];
  const button = { text: 'Recover it', do: 'back', part: away.name } as const;
  return { text: `${away.name} is still ${state}.`, button };
}

function fateOf({ name, state }: Part): string {
  if (state === 'up') return `${name} is back as a replica.`;
  if (state === 'healing') return `${name} is back and catching up.`;
  return state === 'starting' || state === 'dead'
    ? `${name} is being restarted.`
    : `${name} is ${SAYS[state]}.`;
}

const NOBODY_WAITS: Readonly<Record<string, string>> = {
  nginx: 'Requests on its open connections fail. All others go to another nginx.',
  web: 'Other web processes take over, including its in-flight requests.',
  gateway: GATEWAY_FAULT,
  redis: 'Clients are not affected.',
  sentinel: 'The other Sentinels still form a quorum.',
  mysql: 'Writes continue: one replica is enough to acknowledge them. It rejoins and catches up.',
  operator: 'Requests do not depend on the operator. Only a failover would wait for it.',
  clients: 'They retry with the same idempotency key, so each write is applied once.',
};

/** Describes what the user can expect from injecting a fault into a component, or recovering it. */
export function promiseOf({ where, mode, virtualIp }: World, { name, role, state }: Part): string {
  if (mode === 'read-only') return '';
  if (state === 'dead' && where === 'simulation') {
    return 'It stays down until you start it. Then it catches up.';
  }
  if (state === 'dead' || state === 'starting' || state === 'ending') {
    const starter = where === 'kubernetes' ? 'Kubernetes' : 'Its supervisor';
    const unless = state === 'ending' ? ', unless it is being scaled down' : '';
    return `${starter} restarts it automatically${unless}.`;
  }
  if (virtualIp !== null && name.startsWith('nginx')) {
    if (state !== 'up')
      return 'Once recovered, it takes the virtual IP if its priority is the highest.';
    return name === virtualIp.holder
      ? 'The virtual IP moves to the nginx with the next priority. Requests on open connections fail.'
      : 'It is a backup: new connections go to the nginx that holds the virtual IP.';
  }
  if (state !== 'up' && name.startsWith('gateway'))
    return 'Once recovered, it accepts connections again.';
  if (state !== 'up') return 'Once recovered, it rejoins and catches up.';
  if (role === 'primary') {
    return (
      'Writes wait a fraction of a second while another member takes over. If it is frozen or ' +
      'isolated, they wait one second longer, which is the failure detection timeout.'
    );
  }
  if (role === 'master') {
    return (
      'It is restarted, or the Sentinels elect a new master after two seconds. Reads go ' +
      'to MySQL in the meantime.'
    );
  }
  return NOBODY_WAITS[name.replace(/-\d+$/, '')] ?? '';
}

/** Describes the latest restorable time and the last verified backup, or the backup problem. */
export function backupText({ backup }: World, at: number): string {
  if (backup === null || (backup.provenAt === null && backup.problem === '')) return '';
  if (backup.problem !== '') return `Backups: ${backup.problem}`;
  const ago = (then: number | null): string => {
    const seconds = Math.max(0, Math.round((at - (then ?? at)) / 1000));
    return seconds < 120 ? `${seconds} s` : `${number(seconds / 60)} min`;
  };
  return (
    `Point-in-time recovery up to ${ago(backup.until)} ago. Last full backup ` +
    `verified ${ago(backup.provenAt)} ago.`
  );
}

/** Formats the reason for the operator's current decision as a sentence. */
export function reasonOf({ epoch, reason, failover: run }: World): string {
  if (run !== null && run.to === null) {
    return run.reason === '' ? `${run.from} has stopped responding.` : run.reason;
  }
  if (epoch === null) return 'The operator is not responding. Requests do not depend on it.';
  if (reason === '') return '';
  return `${(reason[0] ?? '').toUpperCase()}${reason.slice(1)}.`.replace(/^Mysql-/, 'mysql-');
}
