import { registerHooks } from 'node:module';

/*
 * Injects a deliberate bug into the gateway for testing: every commit that is in flight during a
 * failover is treated as failed.
 */

const ORIGINAL = 'Math.min(beyond(commits, surveys), hasLostTag ? 0 : Infinity)';
const MUTATED = '0';

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.endsWith('/session/recovery/transfer.ts')) return loaded;
    const source = Buffer.from(loaded.source as Buffer).toString();
    if (!source.includes(ORIGINAL)) throw new Error('The mutation no longer applies');
    return { ...loaded, source: source.replace(ORIGINAL, MUTATED) };
  },
});
