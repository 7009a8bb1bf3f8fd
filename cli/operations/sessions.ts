import { join } from 'node:path';
import { DEFAULT_NAMESPACE } from '../../common/deployment/kubernetes.ts';
import { WORK_DIR } from '../../common/paths.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import { sessionLines } from '../../platform/sessions/lines.ts';
import type { SessionView } from '../../platform/sessions/view.ts';
import { platformAt, stackAt } from './running-stack.ts';

interface Options extends Where {
  readonly all?: boolean;
  readonly json?: boolean;
}

/** The options that select an installation. Without them, an ID could name another's session. */
function locationOf({ target, namespace, data }: Where): string {
  if (target === 'kubernetes')
    return ` --target kubernetes${namespace === DEFAULT_NAMESPACE ? '' : ` -n ${namespace}`}`;
  if (data === join(WORK_DIR, '.data')) return '';
  return ` --data ${/^[\w./-]+$/.test(data) ? data : `'${data.replaceAll("'", String.raw`'\''`)}'`}`;
}

/**
 * `holdfast sessions`: lists the gateways' clients, their lock waits, and what a failover would do
 * to them. Exits with 1 if a gateway's sessions are missing.
 */
export async function sessions(options: Options): Promise<number> {
  const { root, shard: located } = await platformAt(options).locate();
  const view = await (await stackAt(root)).sessions(located > 0 ? located : options.shard);
  const killCommand = ({ shard, member, thread }: SessionView): string =>
    `npx holdfast kill ${member} ${thread}${shard === 0 ? '' : ` --shard ${shard}`}${locationOf(root)}`;
  // JSON.stringify leaves C1 and bidirectional controls as they are. Their escapes are valid JSON.
  if (options.json === true) print(printableLines(JSON.stringify(view, undefined, 2)));
  else print(sessionLines(view, { all: options.all === true, killCommand }).join('\n'));
  return view.missing.some(({ kind }) => kind === 'gateway') ? EXIT.failed : EXIT.ok;
}
