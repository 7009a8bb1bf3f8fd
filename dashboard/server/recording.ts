import { readFileSync } from 'node:fs';
import { Problem } from '../../common/errors/problem.ts';
import type { DashboardEvent } from '../protocol.ts';
import type { Backend } from './backend.ts';

/** The timer interval of a replay, and so the maximum delay of a replayed event. */
const STEP_MS = 40;

/** A dashboard event in a drill's history file. The history checker skips these lines. */
interface RecordingLine {
  readonly type: 'news';
  readonly news: DashboardEvent;
}

type Listener = (news: DashboardEvent) => void;

/** Handlers that refuse every command, because a recording is read-only. */
const untouched = (why: string): Pick<Backend, 'perform' | 'details'> => ({
  perform: () => Promise.resolve(why),
  details: () => Promise.resolve({ facts: [], log: [] }),
});

/** Records the dashboard events of a drill, for live viewers and for later replay. */
export class Recording {
  #news: DashboardEvent[] = [];
  readonly #listeners = new Set<Listener>();

  /** The recorded dashboard events, in order. Each `hello` event starts the list over. */
  get news(): readonly DashboardEvent[] {
    return this.#news;
  }

  add(news: DashboardEvent): void {
    if (news.kind === 'hello') this.#news = [];
    this.#news.push(news);
    for (const listen of this.#listeners) listen(news);
  }

  /** A dashboard backend that streams the events live as they are recorded. */
  get world(): Backend {
    const join = (listen: Listener) => {
      this.#listeners.add(listen);
      return { news: [...this.#news], leave: () => void this.#listeners.delete(listen) };
    };
    return {
      join,
      ...untouched('A drill is running and injects its own faults. This view is read-only.'),
    };
  }
}

/** Replays a recording from the start, at its original speed, for each viewer who connects. */
export function replayed(recording: readonly DashboardEvent[]): Backend {
  const first = recording.find(({ kind }) => kind === 'hello');
  if (first === undefined) throw new Error('Invalid recording: it has no "hello" message.');
  const rest = recording.filter((news) => news !== first).toSorted((a, b) => a.at - b.at);
  const join = (listen: Listener) => {
    const begunMs = performance.now();
    const now = (): number => first.at + performance.now() - begunMs;
    const waiting = [...rest];
    const timer = setInterval(() => {
      while (waiting[0] !== undefined && waiting[0].at <= now())
        listen(waiting.shift() as DashboardEvent);
    }, STEP_MS);
    return { news: [first], leave: () => clearInterval(timer), now };
  };
  return { join, ...untouched('This is a recording. Reload the page to replay it.') };
}

/**
 * Reads the dashboard events from a drill's history file.
 * @throws Problem if the file has none
 */
export function readRecording(path: string): readonly DashboardEvent[] {
  const lines = textOf(path)
    .split('\n')
    .filter((line) => line.startsWith('{"type":"news"'));
  const news = lines.map((line) => (JSON.parse(line) as RecordingLine).news);
  if (news.some(({ kind }) => kind === 'status')) return news;
  throw new Problem(
    `${path} contains no recording that this release can replay. Run the drill again, or replay ` +
      'the file with the release that wrote it.',
  );
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    const text = `Reading the history failed: ${(cause as Error).message}`;
    throw new Problem(`${text}. Drills write their history files to drill-reports/.`, { cause });
  }
}
