import { programPath } from '../../common/paths.ts';
import type { Stack } from '../stack/stack.ts';
import type { Host } from './connections.ts';

export const CLIENT_PROGRAM: string = programPath('drills/fleet/client-process.ts');

export const onThisMachine = async (stack: Stack): Promise<Host> => ({
  launch: { argv: [process.execPath, CLIENT_PROGRAM] },
  address: await stack.gateway(),
  [Symbol.asyncDispose]: () => Promise.resolve(),
});
