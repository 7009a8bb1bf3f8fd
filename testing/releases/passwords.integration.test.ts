import assert from 'node:assert/strict';
import { join } from 'node:path';
import { storedSecrets } from '../../platform/local/stack/data-directory.ts';
import { install } from '../stack/fixtures/rotation.ts';
import { slowTest } from '../tiers.ts';
import { checkOut, requiring } from './release.ts';

slowTest(
  'finishes a password rotation that was interrupted under release 0.3.0',
  requiring('033fbba'),
  async (t) => {
    const checkout = await checkOut('033fbba');
    const { own, paths, requestUntil, finished } = await install(t, checkout);
    await requestUntil('restarting', join(checkout, 'cli/main.ts'));
    const root = storedSecrets(paths.secrets)['next.root'];
    await own.end();
    await own.start(t.signal);
    await finished();
    assert.equal(storedSecrets(paths.secrets)['root'], root);
  },
);
