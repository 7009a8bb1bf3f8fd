import { FollowerSupervisor } from '../../../data/migrate/process/supervisor.ts';
import { loginFile, untilStoreChange } from './file-store.ts';
import type { Host } from './host.ts';
import { portsFrom } from './layout.ts';
import { followerSpec } from './specs/programs.ts';

export const localKeeper = (dataDir: string, basePort: number): FollowerSupervisor =>
  new FollowerSupervisor(loginFile(dataDir), portsFrom(basePort).follower);

/**
 * Runs the `follower` process, which copies and replicates the data, under the supervisor while an
 * online migration is in progress.
 */
export function superviseFollower(keeper: FollowerSupervisor, host: Host): void {
  const { dataDir, supervisor, signal } = host;
  const spec = followerSpec(dataDir, portsFrom(host.parts().config.basePort).follower);
  void keeper.run({
    start() {
      supervisor.start(spec);
      // The stop function does nothing during a shutdown of the whole stack, because the supervisor
      // then stops all processes in order.
      return () => (signal.aborted ? Promise.resolve() : supervisor.remove(spec.name));
    },
    log: (text) => supervisor.say('supervisor', 'MAINTENANCE', text),
    untilChange: untilStoreChange(signal),
    signal,
  });
}
