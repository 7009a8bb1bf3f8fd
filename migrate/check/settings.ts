import { lenientSetting } from '../apply/leniency.ts';
import { isInGroup } from '../cutover/replicas.ts';
import { blocker, found, warning, type Finding } from './finding.ts';
import type { Inspection, Subject } from './subject.ts';

const HOUR = 3600;
const DAY = 86_400;

export const binaryLog: Inspection = ({ there, wayBack }) => {
  const { log_bin: isOn, binlog_format: format = 'ROW', gtid_mode: mode = '' } = there;
  const seconds =
    Number(there['binlog_expire_logs_seconds']) || Number(there['expire_logs_days'] ?? 0) * DAY;
  const expires = seconds > 0 && there['binlog_expire_logs_auto_purge'] !== 'OFF';
  return found(
    isOn !== 'ON' && blocker('The source has no binary log.', 'Restart it with log_bin enabled.'),
    format !== 'ROW' &&
      blocker(
        `The source's binlog_format is ${format}.`,
        'Run SET PERSIST binlog_format = ROW, then reconnect the applications.',
      ),
    mode.endsWith('PERMISSIVE') &&
      blocker(`The source's gtid_mode is ${mode}.`, 'Finish the change to ON or OFF.'),
    expires &&
      seconds < DAY &&
      (seconds < HOUR ? blocker : warning)(
        `The source purges binary logs after ${seconds} s, and they must outlast the copy.`,
        'Run SET PERSIST binlog_expire_logs_seconds = 604800.',
      ),
    wayBack &&
      there['log_bin_trust_function_creators'] === 'OFF' &&
      warning(
        'Creating a trigger or a function after the cutover would end the way back.',
        'On the source, run SET PERSIST log_bin_trust_function_creators = ON.',
      ),
  );
};

/**
 * Rejects a source with any binary log filter. MySQL filters DDL by the session's default database,
 * not by the database that the DDL changes. So even a filter for an unrelated database can keep a
 * migrated database's DDL out of the log.
 */
export const filters: Inspection = async ({ source, version }) => {
  const [status] = await source.query(
    version < 80_200 ? 'SHOW MASTER STATUS' : 'SHOW BINARY LOG STATUS',
  );
  return found(
    Boolean(status?.['Binlog_Do_DB']) &&
      blocker(
        'The source filters its binary log with binlog-do-db.',
        'Restart it without that option.',
      ),
    Boolean(status?.['Binlog_Ignore_DB']) &&
      blocker(
        'The source filters its binary log with binlog-ignore-db.',
        'Restart it without that option.',
      ),
  );
};

export const leniency: Inspection = async ({ source, wayBack }) => {
  const setting = wayBack ? await lenientSetting(source) : undefined;
  return found(
    setting !== undefined &&
      blocker(
        `The source's ${setting} would hide lost changes on the way back.`,
        'Remove that setting, or omit --way-back.',
      ),
  );
};

export const role: Inspection = ({ there, here }) =>
  found(
    there['server_uuid'] === here['server_uuid'] &&
      blocker(
        'The source is this cluster itself.',
        'Use the address of the server to migrate from.',
      ),
    there['read_only'] === 'ON' &&
      blocker(
        'The source has read_only enabled, so it cannot be fenced.',
        'Use the address of the primary.',
      ),
  );

/**
 * Rejects a source that itself receives replicated writes, because the cutover's ALTER DATABASE …
 * READ ONLY would not stop them.
 */
export async function replication({
  source,
}: Pick<Subject, 'source'>): Promise<readonly Finding[]> {
  const channels = (await source.query('SHOW REPLICA STATUS'))
    // If the source is itself a holdfast member, ignore the dummy channel in which it stores its
    // epoch (failover counter). That channel never runs.
    .filter((channel) => !channel['Source_Host']?.endsWith('.invalid'));
  return found(
    ...channels.map((channel) =>
      blocker(
        `The source is a replica of ${channel['Source_Host']}, whose writes would pass the fence.`,
        'Migrate from the primary, or remove an unused channel with RESET REPLICA ALL.',
      ),
    ),
    (await isInGroup(source)) &&
      (await source.value('SELECT @@global.group_replication_single_primary_mode')) === '0' &&
      blocker(
        "The source is in a multi-primary group, so other members' writes would pass the fence.",
        'Make it the only primary with group_replication_switch_to_single_primary_mode().',
      ),
  );
}

export const preparedTransactions = async ({
  source,
}: Pick<Subject, 'source'>): Promise<readonly Finding[]> =>
  found(
    (await source.query('XA RECOVER')).length > 0 &&
      blocker(
        'The source has prepared XA transactions, which cannot be followed.',
        'Commit or roll back those that XA RECOVER lists, and use no XA during the migration.',
      ),
  );

/** Global variables whose values affect application behavior. */
const BEHAVIOR = [
  'sql_mode',
  'collation_server',
  'transaction_isolation',
  'autocommit',
  'explicit_defaults_for_timestamp',
  'auto_increment_increment',
  'div_precision_increment',
  'group_concat_max_len',
  'max_allowed_packet',
];

export const globals: Inspection = ({ there, here }) => {
  const differs = (name: string, a = there[name], b = here[name]): string | false =>
    a !== b && `${name} is '${a}' on the source and '${b}' on the cluster.`;
  const zones = [there, here].map(({ time_zone: zone, system_time_zone: system }) =>
    (zone === 'SYSTEM' ? system : zone)?.replace(/^(?:Etc\/)?UTC$/, '+00:00'),
  );
  const nameCase = differs(
    'lower_case_table_names',
    there['lower_case_table_names']?.replace('2', '1'),
  );
  return found(
    nameCase !== false &&
      blocker(
        nameCase,
        "Create the cluster with the source's value in mysql.config. It cannot be changed later.",
      ),
    ...[
      ...BEHAVIOR.map((name) => differs(name)),
      differs('default_time_zone', zones[0], zones[1]),
    ].map(
      (text) =>
        text !== false &&
        warning(
          text,
          'If the application depends on it, set it in mysql.config before the cutover.',
        ),
    ),
  );
};
