import type { WorkerResponse, WorkerRequest } from './messages.ts';

/** The operator's code with its fence, and without. */
type Program = 'fenced' | 'unfenced';

let worker: Worker | undefined;
let running: Program | undefined;

/** Asks the simulation. One question must be answered before the next. */
export const ask = (request: WorkerRequest): Promise<WorkerResponse> =>
  new Promise((resolve) => {
    const hear = ({ data }: MessageEvent<WorkerResponse>): void => resolve(data);
    worker?.addEventListener('message', hear, { once: true });
    worker?.postMessage(request, []);
  });

/** Sees that this program runs. */
export async function load(program: Program): Promise<void> {
  if (running === program) return;
  const text = (globalThis as { readonly workerSource?: string }).workerSource;
  if (text === undefined) {
    await new Promise((resolve, reject) => {
      const script = Object.assign(document.createElement('script'), { src: 'worker.js' });
      script.addEventListener('load', resolve);
      script.addEventListener('error', () => reject(new Error('worker.js is missing.')));
      document.head.append(script);
    });
    return load(program);
  }
  worker?.terminate();
  const url = URL.createObjectURL(new Blob([text], { type: 'text/javascript' }));
  worker = new Worker(url, { name: program });
  running = program;
}
