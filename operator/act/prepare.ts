import { isPlanned, type Failover } from '../decide/decision.ts';
import { controlOf, type Context } from './context.ts';

/** The wait for the login is short, because the operator reacts to no failure meanwhile, ms. */
const LOGIN_MS = 1000;

/**
 * Before a planned change stops writes, opens the session in which the successor will commit its
 * epoch row. Never rejects: without that session, the promotion logs in itself.
 * @returns the context for the change. Disposing it closes the session
 */
export async function prepare(context: Context, plan: Failover): Promise<Context & Disposable> {
  const { prefer } = plan;
  if (!isPlanned(plan) || !plan.drain || prefer === undefined)
    return { ...context, [Symbol.dispose]: () => undefined };
  const control = controlOf(context, prefer);
  const opening = control.openSession().catch(() => undefined);
  const timeout = context.clock.sleep(LOGIN_MS).then(() => undefined);
  const session = await Promise.race([opening, timeout]);
  return {
    ...context,
    controls: new Map(context.controls).set(prefer, control.withSpare(session)),
    [Symbol.dispose]: () => void opening.then((opened) => opened?.end()),
  };
}
