import type { DashboardEvent, FaultCommand, DashboardCommand } from '../protocol.ts';

/**
 * The stream is considered disconnected after this long without data, even if the browser reports
 * no error. Events arrive twice a second.
 */
const SILENCE_MS = 2000;
const RECONNECT_MS = 500;

const UNREACHABLE = 'The dashboard cannot reach holdfast. Check that it is running.';

const headers = { 'x-holdfast-key': '' };

/** Moves the key out of the address bar, where a screenshot would reveal it. */
function takeKey(): void {
  const key = /^#key=([\w-]+)$/.exec(location.hash)?.[1];
  if (key !== undefined) {
    sessionStorage.setItem('key', key);
    history.replaceState(null, '', '/');
  }
  headers['x-holdfast-key'] = sessionStorage.getItem('key') ?? '';
}
takeKey();
addEventListener('hashchange', () => {
  takeKey();
  location.reload();
});

/** Reads the event stream while the tab is visible, and reconnects after an interruption. */
export async function listen(onEvent: (news: DashboardEvent) => void): Promise<never> {
  while (true) {
    // A background tab stays disconnected, so that the server can stop polling and stop generating
    // test load.
    while (document.hidden) {
      await new Promise((resolve) => {
        document.addEventListener('visibilitychange', resolve, { once: true });
      });
    }
    await readOnce(onEvent).catch(() => undefined);
    await new Promise((resolve) => {
      setTimeout(resolve, RECONNECT_MS);
    });
  }
}

async function readOnce(onEvent: (news: DashboardEvent) => void): Promise<void> {
  const silent = new AbortController();
  let silenceTimer = setTimeout(() => silent.abort(), SILENCE_MS);
  const leave = (): void => silent.abort();
  document.addEventListener('visibilitychange', leave);
  try {
    const response = await fetch('/stream', { headers, signal: silent.signal });
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
      clearTimeout(silenceTimer);
      silenceTimer = setTimeout(() => silent.abort(), SILENCE_MS);
      const lines = (rest + part.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) onEvent(JSON.parse(line) as DashboardEvent);
    }
  } finally {
    clearTimeout(silenceTimer);
    document.removeEventListener('visibilitychange', leave);
  }
}

/**
 * Sends a command to the server.
 * @returns undefined on success, an error message, or the faults that the user must confirm first
 */
export async function send(
  command: DashboardCommand,
): Promise<string | readonly FaultCommand[] | undefined> {
  const body = JSON.stringify(command);
  const response = await fetch('/command', { method: 'POST', headers, body }).catch(() => null);
  if (response === null) return UNREACHABLE;
  if (response.status === 428) return (await response.json()) as readonly FaultCommand[];
  return response.ok ? undefined : await response.text();
}

/**
 * Fetches a listing, or the details of a component.
 * @returns the error message if the request fails
 */
export async function read<T extends object>(path: string): Promise<T | string> {
  try {
    const response = await fetch(path, { headers });
    return response.ok ? ((await response.json()) as T) : await response.text();
  } catch {
    return UNREACHABLE;
  }
}
