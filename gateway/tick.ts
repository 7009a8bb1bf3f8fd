import { msUntilTick } from '../common/mysql-client/topology/pace.ts';

/** Calls a function once a second, in the wakeup that the gateway's other periodic tasks share. */
export function everyTick(call: () => void): void {
  setTimeout(() => {
    everyTick(call);
    call();
  }, msUntilTick()).unref();
}
