import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import { historyLines } from '../../platform/status/history.ts';
import { stackAt } from './running-stack.ts';

interface Options extends Where {
  readonly since?: number;
  readonly failovers?: boolean;
  readonly json?: boolean;
}

/** `holdfast events`: prints the recorded history. */
export async function events(options: Options): Promise<number> {
  const { since, shard, failovers = false, json = false } = options;
  const { events: all, warnings } = await (await stackAt(options)).events({ since });
  // Shard 0 has the location of the whole installation, so its history includes the other shards.
  const events = all.filter(
    (entry) => (shard !== 0 || (entry.shard ?? 0) === 0) && (!failovers || entry.failover),
  );
  if (json) {
    print(JSON.stringify({ events, warnings }, undefined, 2));
    return EXIT.ok;
  }
  const none = `No ${failovers ? 'failovers' : 'events'} were recorded${since === undefined ? '' : ' in this period'}.`;
  print(events.length === 0 ? none : historyLines(events).join('\n'));
  for (const warning of warnings) process.stderr.write(`Warning: ${printable(warning)}\n`);
  return EXIT.ok;
}
