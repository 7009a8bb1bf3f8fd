import type { AccountDeclaration } from '../../../common/config/sections/accounts.ts';
import type { Declaration } from '../../../common/config/sections/databases.ts';
import { accountKey } from '../../../common/mysql/database-names.ts';
import type { Wanted } from './adapter.ts';
import type { DatabasesRequest, Placed } from './next.ts';

/** An entry of the setting `databases` or `accounts`. */
export type Declared = Declaration | AccountDeclaration;

/**
 * Converts the arguments of `holdfast account create`, or an entry of `accounts`, to an account
 * request.
 */
export const wantedAccount = (
  { name: user, role, databases, requireTls }: AccountDeclaration,
  isDeclared: boolean,
): Wanted => ({
  key: accountKey(user),
  database: databases[0] ?? '',
  user,
  role,
  access: databases,
  requireTls,
  isDeclared,
});

function wantedBy(declared: Declared): Placed {
  const { passwordSecret, copyTo } = declared;
  const secrets = { ...(passwordSecret && { passwordSecret }), ...(copyTo && { copyTo }) };
  if ('role' in declared)
    return { ...wantedAccount(declared, true), shard: declared.shard, ...secrets };
  const { name: database, user, requireTls, also, shard = 0 } = declared;
  return { database, user, requireTls, access: also, isDeclared: true, shard, ...secrets };
}

export const requestFor = (declarations: readonly Declared[]): DatabasesRequest => ({
  kind: 'databases',
  accounts: declarations.map(wantedBy),
});
