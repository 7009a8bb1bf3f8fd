import { isSafeToRepeat } from '../decide/warming.ts';
import type { Command } from '../session/commands/command.ts';
import type { Connector } from '../session/connection/connector.ts';
import type { SessionState } from '../session/state/state.ts';
import type { Sample } from './sample.ts';

const MAX_BYTES = 16 * 1024;
/** Frameworks toggle these all the time, and a warming session has its own values. */
const OVERRIDDEN = /^SET SESSION (?:autocommit|transaction_isolation|transaction_read_only) /;

/** The session that has run a read. */
export interface Reader {
  readonly connector: Connector;
  readonly state: SessionState;
}

/** @returns undefined if the command must not be repeated */
export function sampleOf(
  { connector, state }: Reader,
  { packet, statement, prepared, cursor, longData = [] }: Command,
): Sample | undefined {
  const text = (prepared ?? { packet }).packet;
  if (statement === undefined || state.pin !== undefined || longData.length > 0) return undefined;
  if (cursor !== undefined || packet.length > MAX_BYTES || text.length > MAX_BYTES)
    return undefined;
  const sql = text.toString('latin1');
  const { schema, sqlMode, snapshot } = state;
  const { catalog } = connector.context.programs;
  if (!isSafeToRepeat(statement, sql, catalog, schema.toString())) return undefined;
  if (prepared?.obstacleIn(state) !== undefined) return undefined;
  const account = { ...connector.identity.account, collation: connector.collation };
  const { role } = snapshot.inventory;
  const settings = [
    `SET sql_mode = '${sqlMode}'`,
    ...snapshot.settings.restoration().filter((sql) => !OVERRIDDEN.test(sql)),
    ...(role === undefined ? [] : [`SET ROLE ${role}`]),
  ];
  return {
    key: [account.user.toString('hex'), account.collation, schema.toString('hex'), settings].join(),
    user: account.user.toString(),
    open: async (backend) => {
      const login = { account, choices: 0, schema, ca: connector.context.ca };
      await connector.authenticate(backend, login);
      await backend.queries(settings);
    },
    // The client's buffer is reused for its next command.
    packet: Buffer.from(packet),
    preparation: prepared === undefined ? undefined : sql,
  };
}
