import type { RowDataPacket } from 'mysql2/promise';
import type { Stage } from '../scenario.ts';
import { GATEWAY_DATABASE, primaryOf } from '../stack/members.ts';

/** The output of `holdfast database create --json`. */
export interface Account {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly database: string;
  readonly user: string;
  readonly password: string;
}

/** Runs a statement as root on the primary, without the gateway. */
export async function onPrimary(
  { stack, signal }: Pick<Stage, 'stack' | 'signal'>,
  text: string,
): Promise<RowDataPacket[]> {
  using sql = await stack.root(await primaryOf(stack, signal));
  return (await sql.query<RowDataPacket[]>(text))[0];
}

/**
 * Creates an empty database and its account, as a user would.
 * @throws Problem when the stack has no gateway
 */
export async function createDatabase(stage: Stage): Promise<Account> {
  const { stack, signal } = stage;
  await stack.gateway();
  await onPrimary(stage, `DROP DATABASE IF EXISTS ${GATEWAY_DATABASE}`);
  const create = ['database', 'create', GATEWAY_DATABASE, '--user', 'drill_client'];
  return JSON.parse(await stack.holdfast([...create, '--json'], signal)) as Account;
}

/** Returns the environment variables that pass the account to the drill's client programs. */
export const variablesOf = (account: Account): Readonly<Record<string, string>> => ({
  DB_HOST: account.host,
  DB_PORT: String(account.port),
  DB_NAME: account.database,
  DB_USER: account.user,
  DB_PASSWORD: account.password,
});
