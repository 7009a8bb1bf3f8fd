import { whyRefused } from '../../common/config/mysql-options.ts';
import type { OperatorView } from '../../operator/view.ts';
import type { StatusView } from './view.ts';

/* What `status` and `doctor` warn of. None of it makes an installation unhealthy. */

export interface Warning {
  readonly reason: string;
  readonly remedy: string;
}

const HELD_EVENTS: Warning = {
  reason: 'Scheduled events do not run, because a restore has held them.',
  remedy: 'Disable those that must not run, then run npx holdfast resume --events.',
};

/** The warnings about the volumes of one operator's members. */
export const volumeWarningsOf = (operator?: OperatorView | null): readonly Warning[] =>
  (operator?.members ?? []).flatMap(({ volume }) => volume?.warning ?? []);

const keylessWarnings = (
  tables: OperatorView['keylessTables'],
  where: string,
): readonly Warning[] =>
  (tables ?? []).map(({ table, rows, statement }) => ({
    reason:
      `The table ${table}${where} has about ${rows.toLocaleString('en-US')} rows and no primary ` +
      'key, so updates and deletes in it can cause replication lag.',
    remedy:
      'Make unique columns its primary key, or add an AUTO_INCREMENT key, with which each insert ' +
      'into this table changes LAST_INSERT_ID(). This SQL adds one, and blocks writes to the ' +
      `table while it runs: ${statement}`,
  }));

function lastingSetting(variable: string): string {
  const option = variable === 'time_zone' ? 'default_time_zone' : variable;
  const refusal = whyRefused(option, undefined);
  return refusal?.includes('protected') === true
    ? `It cannot be set in mysql.config: ${refusal}.`
    : `To keep a value on all members, set mysql.config.${option} in holdfast.yaml, and apply the change.`;
}

function valuesByMember(values: Readonly<Record<string, string | null>>): string {
  const groups = Map.groupBy(Object.keys(values), (member) => values[member]);
  return [...groups]
    .map(
      ([value, members]) =>
        `${value === '' ? 'empty' : (value ?? 'text')} on ${members.join(' and ')}`,
    )
    .join(', but ');
}

const variableWarnings = (
  variables: OperatorView['differingVariables'],
  where: string,
): readonly Warning[] =>
  (variables ?? []).map(({ name, values }) => ({
    reason: `The members${where} differ in ${name}, so a failover can change it: ${valuesByMember(values)}.`,
    remedy:
      `${lastingSetting(name)} On the member where it was set, run as root: SET ROLE ALL; ` +
      `RESET PERSIST IF EXISTS ${name}. To undo the change, also restore the value with SET GLOBAL.`,
  }));

/** A standby with this much lag is worth a warning, in seconds. */
const SITE_LAG_SECONDS = 30;

function siteWarnings(site: OperatorView['site']): readonly Warning[] {
  if (site === undefined || (site.lagSeconds ?? Infinity) < SITE_LAG_SECONDS) return [];
  if (site.role === 'standby') {
    // Its situation says why the lag is unknown.
    if (site.lagSeconds === null) return [];
    const reason = `This standby site lags ${Math.round(site.lagSeconds)} s behind ${site.peer}.`;
    return [{ reason, remedy: "Check the link's bandwidth, and the members' CPUs and disks." }];
  }
  const state = site.problem === null ? 'lags' : `is unreachable (${site.problem})`;
  const remedy = 'Run npx holdfast status there. If it is gone, run npx holdfast site remove here.';
  return [{ reason: `The standby site at ${site.peer} ${state}.`, remedy }];
}

const readerWarnings = ({ processes }: StatusView): readonly Warning[] =>
  processes
    .filter(({ isBehind }) => isBehind)
    .map(({ name, lagSeconds }) => ({
      reason: `${name} lags by ${lagSeconds} s.`,
      remedy:
        'Look in its SHOW PROCESSLIST for a report that blocks replication, and check its free disk space.',
    }));

/** Returns the warnings of all shards, by the ID of the doctor's check. */
export function warningsOf(status: StatusView): Readonly<Record<string, readonly Warning[]>> {
  const { operator, shards = [], warnings: placement = [] } = status;
  const further = shards.slice(1);
  return {
    placement,
    volumes: [
      ...volumeWarningsOf(operator),
      ...further.flatMap(({ shard, volumeWarnings = [] }) =>
        volumeWarnings.map(({ reason, remedy }) => ({
          reason: `Shard ${shard}: ${reason}`,
          remedy,
        })),
      ),
    ],
    tables: [
      ...keylessWarnings(operator?.keylessTables, ''),
      ...further.flatMap(({ shard, keylessTables }) =>
        keylessWarnings(keylessTables, ` on shard ${shard}`),
      ),
    ],
    variables: [
      ...variableWarnings(operator?.differingVariables, ''),
      ...further.flatMap(({ shard, differingVariables }) =>
        variableWarnings(differingVariables, ` of shard ${shard}`),
      ),
    ],
    readers: readerWarnings(status),
    site: siteWarnings(operator?.site),
    events: [operator, ...shards].some((one) => one?.eventsHeld === true) ? [HELD_EVENTS] : [],
  };
}
