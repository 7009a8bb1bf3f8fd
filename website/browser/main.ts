/*
 * The demo website's browser entry point. It drives the simulation in a web worker (`worker.ts`),
 * draws its events with the code in `dashboard/browser/`, and handles the playback controls.
 */

import { offer } from '../../dashboard/browser/actions.ts';
import { all, byId, write } from '../../dashboard/browser/elements.ts';
import { draw, refuse } from '../../dashboard/browser/picture.ts';
import { Received } from '../../dashboard/browser/received.ts';
import type { Narration } from '../../dashboard/browser/status.ts';
import { markNews, record } from '../../dashboard/browser/timeline.ts';
import type { Sample } from '../../dashboard/browser/traffic.ts';
import type { Scenario } from '../../dashboard/protocol.ts';
import { CALM, linkOf, MIDNIGHT, startOf, type Start } from '../../proof/simulation/start.ts';
import { arrangePage } from './elements.ts';
import type { WorkerResponse, WorkerRequest } from './messages.ts';
import { ask, load } from './simulation.ts';

const FRAME_MS = 75;
/** The slow-motion factor. A failover takes about 0.2 s, which is too fast to follow. */
const SLOWED = 30;
const CAPTION =
  'The real operator code runs here in your browser, on simulated members. Go on, break it.';

arrangePage();

let got = new Received();
let latest: WorkerResponse | undefined;
/** The latest simulated time that playback has reached, in milliseconds. */
let furthest = 0;
let isPaused = false;
let speed: 'slow' | '1' | '5' = '1';

let last: Promise<unknown> = Promise.resolve();
/** The number of queued or running tasks. */
let tasks = 0;

/**
 * Runs tasks one at a time, because they all move the same simulated clock.
 * @returns undefined if the task failed, in which case its error is displayed
 */
function queue<T>(task: () => Promise<T>): Promise<T | undefined> {
  tasks += 1;
  const done = last
    .then(task)
    .catch((error: unknown) => {
      refuse((error as Error).message);
      return undefined;
    })
    .finally(() => {
      tasks -= 1;
    });
  last = done;
  return done;
}

const isSlow = (): boolean =>
  speed === 'slow' || (speed === '1' && latest !== undefined && latest.now < latest.slowUntil);

const sampleAt = (at: number): Sample | null => got.traffic.sample(at, isSlow() ? 40 : 500);

/** Applies a response from the simulation worker. */
function take(response: WorkerResponse): void {
  const at = MIDNIGHT + response.now;
  for (const news of response.news) {
    got.apply(news);
    markNews(news, got);
  }
  if (response.told > (latest?.told ?? 0) || response.broken !== undefined) isPaused = true;
  latest = response;
  furthest = Math.max(furthest, response.now);
  record(got, at, sampleAt(at));
}

function narration({ now, sentence, told, toTell, broken }: WorkerResponse): Narration | undefined {
  const leave = { text: 'Break it yourself', do: 'leave' } as const;
  if (sentence !== null) {
    const button = told === toTell ? leave : ({ text: 'Continue', do: 'on' } as const);
    return { ...sentence, mark: `${told} of ${toTell}`, ...(isPaused ? { button } : {}) };
  }
  if (broken !== undefined)
    return { title: 'An invariant was violated.', text: broken, button: leave };
  if (isPaused && now < furthest) {
    return {
      title: `Back at ${(now / 1000).toFixed(3)} s.`,
      button: { text: 'Continue', do: 'on' },
      text: 'The simulation is deterministic: it repeats unless you inject a different fault now.',
    };
  }
  return undefined;
}

function show(): void {
  if (latest === undefined) return;
  const { now, line } = latest;
  const at = MIDNIGHT + now;
  draw(got, { now: at, sample: sampleAt(at), deafSince: null, narration: narration(latest) });
  write('pause-button', isPaused ? 'Continue' : 'Pause');
  write('moment', `${(now / 1000).toFixed(3)} s`);
  write('line', isSlow() ? `${SLOWED}× slow motion. ${line}` : line);
  Object.assign(byId('slider'), { max: furthest, value: now });
  all('.picture')[0]?.classList.toggle('paused', isPaused);
}

/** Sends a request to the worker, applies its response, and redraws. */
async function does(request: WorkerRequest): Promise<void> {
  const response = await ask(request);
  take(response);
  if (response.why !== undefined) refuse(response.why);
  show();
}

/** Seeks to a simulated time. Advances frame by frame, so that the timeline has no gaps. */
async function goTo(to: number): Promise<void> {
  if (to < (latest?.now ?? 0)) take(await ask({ do: 'go', to }));
  while ((latest?.now ?? to) < to && latest?.broken === undefined) {
    take(await ask({ do: 'go', to: Math.min(to, (latest?.now ?? 0) + FRAME_MS) }));
  }
  show();
}

/** Resets all state, and starts a simulation from a `Start` or a scenario name. */
async function begin(start: Start | string): Promise<void> {
  const isUnfenced = typeof start === 'string' ? start === 'no-fence' : start.isUnfenced;
  await load(isUnfenced === true ? 'unfenced' : 'fenced');
  [got, latest, furthest] = [new Received(), undefined, 0];
  got.apply({ kind: 'hello', at: MIDNIGHT, where: 'simulation', hasKey: true, caption: CAPTION });
  const response = await ask({ do: 'begin', start });
  take(response);
  await goTo(response.start.at);
  isPaused = false;
}

async function frame(): Promise<void> {
  if (latest === undefined) return;
  await does({ do: 'go', to: latest.now + FRAME_MS * (isSlow() ? 1 / SLOWED : Number(speed)) });
}

const TIME: Readonly<Record<string, () => Promise<void> | void>> = {
  pause: () => {
    isPaused = !isPaused;
    show();
  },
  back: () => {
    isPaused = true;
    return does({ do: 'step', way: 'back' });
  },
  on: () => {
    isPaused = true;
    return does({ do: 'step', way: 'on' });
  },
  link: async () => {
    if (latest === undefined) return;
    history.replaceState(null, '', linkOf(latest.start));
    await navigator.clipboard?.writeText(location.href).catch(() => undefined);
    refuse('A link to this moment was copied to the clipboard.');
  },
};

/** Handles a click on any button other than the playback controls. */
function press({ do: action, part = '', scenario, tell }: DOMStringMap): Promise<void> | void {
  if (tell !== undefined) return begin(tell);
  if (action === 'leave') return begin(CALM);
  isPaused = false;
  if (action === 'on') return show();
  // If the user has rewound the simulation, a new action discards the timeline after the current
  // time.
  furthest = latest?.now ?? 0;
  const order =
    scenario === undefined
      ? { do: action as 'kill', part }
      : ({ do: 'story', story: scenario as Scenario } as const);
  return does({ do: 'obey', order });
}

addEventListener('click', ({ target }) => {
  const button = (target as Element).closest('button');
  if (button === null) return;
  if (button.matches('.part')) {
    const detailsOf = async (part: string) =>
      (await queue(() => ask({ do: 'details', part })))?.details ?? 'No details are available.';
    return offer(got, button.id, detailsOf);
  }
  byId('actions').hidePopover();
  const { time } = button.dataset;
  void queue(async () => (time === undefined ? press(button.dataset) : TIME[time]?.()));
});
byId('slider').addEventListener('change', ({ target }) => {
  isPaused = true;
  void queue(() => goTo(Number((target as HTMLInputElement).value)));
});
for (const input of document.querySelectorAll<HTMLInputElement>('[name=speed]')) {
  input.addEventListener('change', () => {
    speed = input.value as typeof speed;
  });
}

/** Starts the simulation that is encoded in the URL fragment, or the default one. */
async function open(): Promise<void> {
  let start: Start | undefined;
  try {
    start = startOf(location.hash);
  } finally {
    await begin(start ?? CALM);
    isPaused = start !== undefined;
    show();
  }
}
addEventListener('hashchange', () => void queue(open));
void queue(open);
setInterval(() => {
  if (tasks === 0 && !isPaused && !document.hidden) void queue(frame);
}, FRAME_MS);
