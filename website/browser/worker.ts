import { CALM, type Start } from '../../proof/simulation/start.ts';
import { Live } from '../live.ts';
import { NARRATED_SCENARIOS } from '../scenarios.ts';
import type { WorkerResponse, WorkerRequest } from './messages.ts';
import { turn } from './turn.ts';

// Faults cause many errors, and capturing their stack traces would dominate the run time.
Error.stackTraceLimit = 0;

let live = new Live(CALM, turn);

/**
 * Returns the simulation inputs for a narrated demo scenario. Playback begins one second before the
 * narration.
 */
function startOfScenario(name: string): Start {
  const scenario = NARRATED_SCENARIOS.find((one) => one.name === name);
  if (scenario === undefined) throw new Error(`There is no scenario ${name}.`);
  const {
    schedule,
    isUnfenced,
    sentences: [first],
  } = scenario;
  const at = typeof first?.when === 'number' ? first.when - 1000 : CALM.at;
  return { schedule, actions: [], at, story: name, ...(isUnfenced ? { isUnfenced } : {}) };
}

async function respond(request: WorkerRequest): Promise<Partial<WorkerResponse>> {
  switch (request.do) {
    case 'begin': {
      const { start: wanted } = request;
      const start = typeof wanted === 'string' ? startOfScenario(wanted) : wanted;
      live = new Live(start, turn);
      return { start };
    }
    case 'go':
      return live.go(request.to).then(() => ({}));
    case 'step':
      return live.step(request.way).then(() => ({}));
    case 'obey':
      return live.obey(request.order).then((why) => (why === undefined ? {} : { why }));
    case 'details':
      return { details: live.details(request.part) };
    default:
      return request satisfies never;
  }
}

onmessage = async ({ data }: MessageEvent<WorkerRequest>): Promise<void> => {
  const special = await respond(data).catch((error: unknown) => ({ why: String(error) }));
  const { now, slowUntil, start, told, sentences, broken } = live;
  const line = live.lastBefore(Infinity);
  postMessage({
    now,
    slowUntil,
    start,
    told,
    toTell: sentences.length,
    sentence: sentences[told - 1] ?? null,
    // A `details` response does not update the view, so keep the events for the next request.
    news: data.do === 'details' ? [] : live.news(),
    line: line === undefined ? '' : `${line.who}: ${line.what}`,
    ...(broken === undefined ? {} : { broken: broken.message }),
    ...special,
  } satisfies WorkerResponse);
};
