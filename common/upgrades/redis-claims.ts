/**
 * The name of the Redis StatefulSet's volume claim template. Releases up to 0.2.0 kept Sentinel's
 * state in these claims. Nothing uses them now, but a StatefulSet's templates cannot be changed.
 */
export const REDIS_CLAIM = 'sentinel';
