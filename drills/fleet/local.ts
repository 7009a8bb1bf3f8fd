import { Problem } from '../../common/errors/problem.ts';
import { programPath } from '../../common/paths.ts';
import type { Stack } from '../stack/stack.ts';
import type { Host } from './connections.ts';

export const CLIENT_PROGRAM: string = programPath('drills/fleet/client-process.ts');

/**
 * Returns the address of the stack's gateway.
 * @throws Problem when the stack has no gateway
 */
export async function gatewayOf(stack: Stack): Promise<Host['address']> {
  const { gateway } = await stack.status();
  if (gateway === undefined)
    throw new Problem('The SQL clients require the gateway. Set gateway.replicas to 2.');
  return { host: gateway.host, port: gateway.port };
}

export const onThisMachine = async (stack: Stack): Promise<Host> => ({
  launch: { argv: [process.execPath, CLIENT_PROGRAM] },
  address: await gatewayOf(stack),
  [Symbol.asyncDispose]: () => Promise.resolve(),
});
