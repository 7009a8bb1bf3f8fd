/**
 * Lets concurrent callers share a query, with one execution at a time. Each caller gets the result
 * of an execution that began after its call.
 */
export function coalesced<T>(query: () => Promise<T>): () => Promise<T> {
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | undefined;
  return () => {
    if (next === undefined) {
      next = running.then(() => {
        next = undefined;
        return query();
      });
      running = next.catch(() => undefined);
    }
    return next;
  };
}
