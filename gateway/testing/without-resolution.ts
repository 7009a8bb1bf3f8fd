import { registerHooks } from 'node:module';

/* A mutant of the gateway that treats every commit in flight during a failover as failed. */

const ORIGINAL = 'Math.min(final, current) - commits.value';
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
