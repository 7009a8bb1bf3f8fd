import { CONFIGURATION_VARIABLE } from '../../common/mysql/members.ts';
import type { AdminSession } from '../mysql/session.ts';

/* Finds the global variables that an administrator has changed on only some of the members. */

const DEADLINE_MS = 5000;
const MOST_DIFFERENCES = 20;

/** A member's global variables. */
export interface Variables {
  readonly values: Readonly<Record<string, string | null>>;
  /**
   * The variables that a SET has changed. MySQL also includes those that only a session has set for
   * itself.
   */
  readonly assigned: readonly string[];
}

/** A global variable whose value is not the same on all members. */
export interface DifferingVariable {
  readonly name: string;
  /** By member. Null stands for free text, which may be confidential. */
  readonly values: Readonly<Record<string, string | null>>;
}

const READ = `SELECT JSON_OBJECTAGG(VARIABLE_NAME, VARIABLE_VALUE) AS variables,
  (SELECT JSON_ARRAYAGG(VARIABLE_NAME) FROM performance_schema.variables_info
    WHERE VARIABLE_SOURCE IN ('DYNAMIC', 'PERSISTED')) AS assigned
  FROM performance_schema.global_variables`;

/** @throws DeadlineError if the query times out, or SessionError if it fails */
export async function readVariables(session: AdminSession): Promise<Variables> {
  const [row] = await session.query(READ, DEADLINE_MS);
  return {
    values: row?.['variables'] as Variables['values'],
    assigned: (row?.['assigned'] ?? []) as Variables['assigned'],
  };
}

/** The variables that holdfast sets on a running member, and deprecated aliases. */
const IGNORED = new RegExp(
  `^(?:${[
    // They follow the member's role.
    'read_only|super_read_only|event_scheduler|rpl_.*|sync_relay_log|innodb_strict_mode|init_replica',
    // A repair sets them.
    'gtid_.*|clone_(?:valid_donor_list|ssl_ca)|tls_version',
    // They carry messages between the operator and the member's supervisor.
    'myisam_.*|innodb_buffer_pool_filename|performance_schema_show_processlist',
    '.*(?:slave|master).*',
  ].join('|')})$`,
);

/** The status needs no authentication, so it shows only numbers and keywords. */
const shown = (value: string | null | undefined): string | null =>
  /^[\w.,:+=-]{0,200}$/.test(value ?? '') ? (value ?? '') : null;

function differencesAmong(
  members: readonly (readonly [string, Variables])[],
): readonly DifferingVariable[] {
  // Identities, paths and sizes that follow the machine differ too, but no SET has changed them.
  const assigned = new Set(members.flatMap(([, variables]) => variables.assigned));
  return [...assigned]
    .filter((name) => !IGNORED.test(name))
    .filter((name) => new Set(members.map(([, { values }]) => values[name])).size > 1)
    .toSorted()
    .map((name) => ({
      name,
      values: Object.fromEntries(members.map(([one, { values }]) => [one, shown(values[name])])),
    }));
}

/**
 * Compares the members that serve clients. Only those with the same MySQL version and the same
 * configuration are compared with each other, so a rolling restart causes no difference.
 */
export function differingVariables(
  members: ReadonlyMap<string, Variables>,
): readonly DifferingVariable[] {
  const serving = [...members]
    .filter(([, { values }]) => values['offline_mode'] === 'OFF' && values[CONFIGURATION_VARIABLE])
    .toSorted(([a], [b]) => a.localeCompare(b));
  const peers = Map.groupBy(
    serving,
    ([, { values }]) => `${values['version']} ${values[CONFIGURATION_VARIABLE]}`,
  );
  return [...peers.values()].flatMap(differencesAmong).slice(0, MOST_DIFFERENCES);
}
