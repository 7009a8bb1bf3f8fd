import { OPERATOR_API, type Verification } from '../../common/deployment/operator-api.ts';
import { withShard } from '../../common/errors/hints.ts';
import { Problem } from '../../common/errors/problem.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { progressDisplay } from '../../common/terminal/display.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { requireAllMembers } from '../../platform/maintenance/pause/refusal.ts';
import { stackAt } from './running-stack.ts';

const REQUEST_MS = 60_000;
/** The command gives up when the comparison has only been waiting for this long. */
const WAITING_MS = 120_000;

/** `holdfast verify`: has the operator compare the rows of all members now. */
export async function verify(where: Where): Promise<number> {
  const { state, text } = await follow(where);
  print(printableLines(withShard(text, where.shard)));
  return state === 'equal' ? EXIT.ok : EXIT.failed;
}

async function follow(where: Where): Promise<Verification> {
  const stack = await stackAt(where);
  requireAllMembers('compare the members', (await stack.status()).processes);
  const { progress, close } = progressDisplay(process.stderr);
  let since: string | undefined;
  let ranAt = performance.now();
  try {
    for (;;) {
      const request = { path: OPERATOR_API.verify, body: { since }, timeoutMs: REQUEST_MS };
      const response = (await stack.sendToOperator(request)) as Verification;
      const { state, text } = response;
      if (state === 'equal' || state === 'failed') return response;
      since = String(response.since);
      progress.busy('comparing', text);
      if (state === 'running') ranAt = performance.now();
      if (performance.now() - ranAt < WAITING_MS) continue;
      throw new Problem(
        `Cannot compare the members now: ${text}. Check npx holdfast status, then retry.`,
        { code: 'UNAVAILABLE' },
      );
    }
  } finally {
    close();
  }
}
