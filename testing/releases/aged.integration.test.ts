import { join } from 'node:path';
import { buildAndOperate, TIMEOUT_MS } from '../aged/cluster.ts';
import { slowTest } from '../tiers.ts';
import { checkOut, requiring } from './release.ts';

const RELEASE_0_5_0 = 'ba9cf0ad';

slowTest(
  'an installation works after a year on release 0.5.0',
  { ...requiring(RELEASE_0_5_0), timeout: TIMEOUT_MS },
  async (t) => buildAndOperate(t, join(await checkOut(RELEASE_0_5_0), 'cli/main.ts')),
);
