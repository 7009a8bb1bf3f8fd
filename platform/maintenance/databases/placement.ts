import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { newSecret } from '../../../common/security/secrets.ts';
import { keyOf, subjectOf, type Databases, type Wanted } from './adapter.ts';
import { anotherName, createDatabase, ensureDatabase, type Created } from './create.ts';
import { accessChange } from './grants.ts';
import { accountsOf, hasDatabase } from './observe.ts';
import { onPrimaries, onPrimary, type Query } from './primary.ts';

/*
 * Finds and chooses the shard of a database or account. A database and its account exist on exactly
 * one shard, and the gateway routes by where they exist: there is no separate mapping. `adapters`
 * is indexed by shard number.
 */

/**
 * How long a search for a database or account still waits for the other shards after one shard has
 * reported a match.
 */
const GRACE_MS = 2000;

const NEVER = new AbortController().signal;

export const hasAccount = async (query: Query, user: string): Promise<boolean> =>
  (await accountsOf(query, user)).length > 0;

/**
 * Returns the adapter for a shard number.
 * @throws Problem when there is no such shard
 */
export function adapterAt<Adapter>(adapters: readonly Adapter[], shard: number): Adapter {
  const adapter = adapters[shard];
  if (adapter !== undefined) return adapter;
  throw new Problem(
    `There is no shard ${shard}. Add it with npx holdfast scale shards=${shard + 1}.`,
    { code: 'OPERATION_REFUSED' },
  );
}

/**
 * Returns the shards on which `test` is true. An unavailable shard is ignored if another shard
 * matches.
 * @throws Problem if a shard is unavailable and no other shard matches
 * @throws the signal's reason if the signal aborts the search
 */
export async function shardsWith(
  adapters: readonly Databases[],
  operation: string,
  test: (query: Query, shard: number) => Promise<boolean>,
  signal: AbortSignal = NEVER,
): Promise<readonly number[]> {
  const over = new AbortController();
  const either = AbortSignal.any([signal, over.signal]);
  const found: number[] = [];
  const results = await Promise.allSettled(
    adapters.map(async (adapter, shard) => {
      const where = `${operation} (checking shard ${shard})`;
      if (!(await onPrimary(adapter, where, ({ query }) => test(query, shard), either))) return;
      found.push(shard);
      void sleep(GRACE_MS, undefined, { ref: false }).then(() => over.abort());
    }),
  );
  const failed = results.find((result) => result.status === 'rejected');
  if (found.length === 0 && failed !== undefined) throw failed.reason;
  return found.toSorted((a, b) => a - b);
}

/**
 * Returns the shard that has a database or account, or 0 if none has it.
 * @param what a description for messages, such as `the database shop`
 * @throws Problem when several shards have it, or when it may be on a shard that is down
 */
export async function shardOf(
  adapters: readonly Databases[],
  what: string,
  test: (query: Query) => Promise<boolean>,
  signal: AbortSignal = NEVER,
): Promise<number> {
  if (adapters.length === 1) return 0;
  const found = await shardsWith(adapters, `Finding ${what}`, test, signal);
  if (found.length <= 1) return found[0] ?? 0;
  throw new Problem(`Found ${what} on the shards ${found.join(' and ')}. Add --shard.`, {
    code: 'OPERATION_REFUSED',
  });
}

/**
 * Chooses the shard for an account that specifies a `role`: the shard of the first database that
 * the account can access. An administrator account names no database, so it stays on the shard
 * where it already exists. Returns 0 if no shard has the database or account.
 */
export const shardForAccount = (
  adapters: readonly Databases[],
  { database, user }: Wanted,
  signal?: AbortSignal,
): Promise<number> =>
  database === ''
    ? shardOf(adapters, `the account ${user}`, (query) => hasAccount(query, user), signal)
    : shardOf(
        adapters,
        `the database ${database}`,
        (query) => hasDatabase(query, database),
        signal,
      );

/** Checks the shard `other` for a database or account that prevents the creation on `shard`. */
async function conflictOn(
  query: Query,
  other: number,
  wanted: Wanted,
  shard: number,
): Promise<Problem | undefined> {
  if (other === shard) return undefined;
  const { database, user, role, access = [], isDeclared } = wanted;
  if (role === undefined && (await hasDatabase(query, database)))
    return new Problem(
      `Cannot create the database ${database} on shard ${shard}: it exists on shard ${other}, and ` +
        `data never moves between shards. Nothing was changed, and it is still served from shard ${other}. ` +
        (isDeclared ? `Declare it with shard: ${other}.` : 'Omit --shard.'),
      { code: 'OPERATION_REFUSED' },
    );
  for (const name of access) {
    if (!(await hasDatabase(query, name))) continue;
    return new Problem(
      `Cannot give ${user} on shard ${shard} access to ${name}: that database is on shard ${other}, ` +
        'and an account reaches one shard. Nothing was changed. Use one account for each shard.',
      { code: 'OPERATION_REFUSED' },
    );
  }
  if (!(await hasAccount(query, user))) return undefined;
  return new Problem(
    `Cannot create the account ${user} on shard ${shard}: that user name exists on shard ${other}, ` +
      `and the gateway routes by user name. Nothing was changed. ${anotherName(wanted)}`,
    { code: 'ACCOUNT_EXISTS' },
  );
}

/**
 * Runs {@link createDatabase} on a shard. All shards are first checked for conflicting names, so
 * each must have a primary. That check is skipped if the database and its account already exist on
 * the given shard.
 * @throws Problem when another shard has the database or the user name
 */
export async function createOnShard(
  adapters: readonly Databases[],
  shard: number,
  wanted: Wanted,
  signal: AbortSignal = NEVER,
): Promise<Created> {
  const adapter = adapterAt(adapters, shard);
  const { database, user, role } = wanted;
  const operation = `Creating the ${subjectOf(keyOf(wanted))}`;
  const exists = async ({ query }: { readonly query: Query }): Promise<boolean> => {
    const account = (await accountsOf(query, user)).find(({ host }) => host === '%');
    if (account === undefined || accessChange(wanted, account).granted.length > 0) return false;
    return role !== undefined || hasDatabase(query, database);
  };
  if (
    adapters.length === 1 ||
    (await onPrimary(adapter, `${operation} on shard ${shard}`, exists, signal))
  )
    return createDatabase(adapter, wanted, signal);

  // First check each shard separately for a database or account of the same name. If a shard is
  // down, the wait then happens here, and not below while the other shards are locked.
  let conflict: Problem | undefined;
  const conflicts = async (query: Query, other: number): Promise<boolean> => {
    const found = await conflictOn(query, other, wanted, shard);
    conflict ??= found;
    return found !== undefined;
  };
  await shardsWith(adapters, operation, conflicts, signal);
  if (conflict !== undefined) throw conflict;

  // Then check again with all shards locked, so that concurrent commands cannot create the database
  // on two shards.
  const fresh = newSecret();
  return onPrimaries(
    adapters,
    operation,
    async (primaries) => {
      for (const [other, { query }] of primaries.entries()) {
        const found = await conflictOn(query, other, wanted, shard);
        if (found !== undefined) throw found;
      }
      return ensureDatabase(adapterAt(primaries, shard), wanted, fresh);
    },
    signal,
  );
}
