import type { Router } from '../listener/router.ts';
import type { Authenticator } from '../login/authenticator.ts';
import type { Context } from './context.ts';

/** The dependencies that all sessions of one gateway share, regardless of their shard. */
export interface GatewayContext extends Pick<Context, 'metrics' | 'log'> {
  readonly authenticator: Authenticator;
  readonly router: Router;
}
