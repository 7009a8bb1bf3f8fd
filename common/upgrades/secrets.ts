/* The secrets of an installation: `secrets.json` in a data directory, or a Kubernetes Secret. */

/**
 * Secrets that installations of release 0.1.0 lack. They can safely be generated during an upgrade,
 * because no stored data depends on them.
 */
export const ADDED_LATER: readonly string[] = ['redis_service'];
