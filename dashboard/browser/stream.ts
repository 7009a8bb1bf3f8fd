import type { Details, News, Order } from '../protocol.ts';

/**
 * Milliseconds without a line after which the stream is cut, whatever the browser thinks. News come
 * twice a second.
 */
const SILENCE_MS = 2000;
const AGAIN_MS = 500;

const token = document.querySelector<HTMLMetaElement>('meta[name=holdfast-token]')?.content ?? '';
const headers = { 'x-holdfast-token': token };

/** Reads the news for as long as somebody looks; after a break it begins anew. */
export async function listen(onNews: (news: News) => void): Promise<never> {
  while (true) {
    // For a dashboard in the background nothing runs.
    while (document.hidden) {
      await new Promise((resolve) => {
        document.addEventListener('visibilitychange', resolve, { once: true });
      });
    }
    await readOnce(onNews).catch(() => undefined);
    await new Promise((resolve) => {
      setTimeout(resolve, AGAIN_MS);
    });
  }
}

async function readOnce(onNews: (news: News) => void): Promise<void> {
  const silent = new AbortController();
  let patience = setTimeout(() => silent.abort(), SILENCE_MS);
  const leave = (): void => silent.abort();
  document.addEventListener('visibilitychange', leave);
  try {
    const response = await fetch('/stream', { headers, signal: silent.signal });
    // The server was started again, and with it came another token.
    if (response.status === 403) location.reload();
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
      clearTimeout(patience);
      patience = setTimeout(() => silent.abort(), SILENCE_MS);
      const lines = (rest + part.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) onNews(JSON.parse(line) as News);
    }
  } finally {
    clearTimeout(patience);
    document.removeEventListener('visibilitychange', leave);
  }
}

/** @returns why it cannot be done; undefined: it was done */
export async function send(order: Order): Promise<string | undefined> {
  const body = JSON.stringify(order);
  const response = await fetch('/order', { method: 'POST', headers, body }).catch(() => null);
  if (response === null) return 'The dashboard cannot reach holdfast. Check that it is running.';
  return response.ok ? undefined : await response.text();
}

/** @returns null when it is not known */
export async function detailsOf(part: string, shard: number): Promise<Details | null> {
  const query = shard === 0 ? '' : `?shard=${shard}`;
  const response = await fetch(`/part/${part}${query}`, { headers }).catch(() => null);
  return response?.ok === true ? ((await response.json()) as Details) : null;
}
