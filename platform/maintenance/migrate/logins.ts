import { isDeepStrictEqual } from 'node:util';
import type { Store } from '../../../common/deployment/store.ts';
import type { SourceLogin } from '../../../data/migrate/server.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import { serverOf } from '../databases/adapter.ts';

/** Formats the source's address as `HOST:PORT`. */
export const sourceName = ({ host, port }: SourceLogin): string =>
  serverOf({ host, port, followsFailovers: false });

export async function updateLogins(
  store: Store<Logins>,
  change: (stored: Logins) => Logins,
): Promise<void> {
  for (;;) {
    const { value, version } = await store.read();
    const changed = change(value);
    if (isDeepStrictEqual(changed, value) || (await store.write(changed, version))) return;
  }
}

/**
 * Deletes the source server's credentials that a `holdfast migrate` command stored in `offer` for
 * the maintenance reconciler. Does nothing if a later command has replaced those credentials.
 */
export const withdraw = (store: Store<Logins>, id: string): Promise<void> =>
  updateLogins(store, (stored) => {
    const { offer, ...rest } = stored;
    return offer?.id === id ? rest : stored;
  });
