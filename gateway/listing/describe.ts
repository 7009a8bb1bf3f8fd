import {
  UNCHECKED_PASSWORD,
  USES_OLD_PASSWORD,
  type ClientSession,
  type Forecast,
} from '../../common/deployment/sessions-api.ts';
import { redacted, SHOWN_CHARACTERS } from '../../common/sql/redact.ts';
import { COM } from '../protocol/constants.ts';
import type { Commands } from '../session/commands/dispatch.ts';
import type { Observed } from '../session/session.ts';

/** Enough for more characters than are shown, so that a longer statement is marked as cut. */
const SHOWN_BYTES = 4 * (SHOWN_CHARACTERS + 1);

const CONTINUES: Forecast = { outcome: 'continue', reason: null, risks: [] };
const CANNOT_LOG_IN: Forecast = {
  outcome: 'close',
  reason: 'the password with which it logged in is no longer valid',
  risks: [],
};

/** Whether a member accepts the password of a session. An `old` one is accepted until it is discarded. */
export type PasswordState = 'valid' | 'old' | 'refused' | 'unknown';

const PASSWORD_RISKS: Readonly<Record<PasswordState, readonly string[]>> = {
  valid: [],
  old: [USES_OLD_PASSWORD],
  refused: [],
  unknown: [UNCHECKED_PASSWORD],
};

function stateOf({ isIdle, commands }: Observed): ClientSession['state'] {
  if (isIdle) return 'idle';
  if (commands?.replication.isStreaming === true) return 'binlog';
  return commands?.coordinator.isRunning === true ? 'running' : 'held';
}

/** The running statement, or else the last one of an idle session's transaction. */
function statementOf({ isIdle, commands }: Observed): string | null {
  const last = commands?.coordinator.recorder.log.entries.at(-1)?.command;
  const packet = isIdle ? (last?.prepared ?? last)?.packet : commands?.sqlPacket;
  if (packet?.[0] !== COM.query && packet?.[0] !== COM.prepare) return null;
  return redacted(packet.toString('utf8', 1, 1 + SHOWN_BYTES));
}

function preparedRisk({ prepared, coordinator }: Commands): string | undefined {
  for (const one of prepared) {
    const obstacle = one.obstacleIn(coordinator.recorder.state);
    if (obstacle !== undefined)
      return `closed when it executes a prepared statement, because ${obstacle.message}`;
  }
  return undefined;
}

function failoverOf({ commands }: Observed, password: PasswordState): Forecast {
  if (commands === undefined) return CONTINUES;
  // A binary log stream has left its SQL session, and needs only a login to resume.
  const forecast = commands.replication.isStreaming ? CONTINUES : commands.coordinator.forecast();
  if (forecast.outcome === 'close')
    return { ...forecast, risks: [...forecast.risks, ...PASSWORD_RISKS[password]] };
  if (password === 'refused') return CANNOT_LOG_IN;
  const more = [preparedRisk(commands) ?? [], PASSWORD_RISKS[password]].flat();
  return { ...forecast, risks: [...forecast.risks, ...more] };
}

/**
 * Describes a session from the gateway's memory. It sends nothing on the session's connections.
 */
export function describeSession(session: Observed, password: PasswordState): ClientSession {
  const { client, shard, connector, commands, since } = session;
  const { id, isReadOnly, isSite, account } = connector.identity;
  const coordinator = commands?.coordinator;
  // After its connection is lost, the session's ID on that member may belong to another session.
  const backend =
    coordinator?.link.backend.isClosed === false ? coordinator.link.backend : undefined;
  const database = coordinator?.recorder.state.schema.toString() ?? '';
  return {
    shard,
    id,
    port: isReadOnly && isSite !== true ? 'read' : 'write',
    client: client.peer,
    user: account.user.toString(),
    database: database === '' ? null : database,
    member: backend?.member.name ?? null,
    thread: backend?.connectionId ?? null,
    state: stateOf(session),
    seconds: Math.round((performance.now() - since) / 100) / 10,
    inTransaction: coordinator?.recorder.state.isInTransaction ?? false,
    statement: statementOf(session),
    failover: failoverOf(session, password),
  };
}
