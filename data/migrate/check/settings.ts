import { lenientSetting } from '../apply/lenient-settings.ts';
import { isInGroup } from '../cutover/replicas.ts';
import { blocker, found, warning, type Finding } from './finding.ts';
import { ON_SOURCE, persist, readable } from './remedies.ts';
import type { Inspection, Subject } from './subject.ts';

const HOUR = 3600;
const DAY = 86_400;

export const binaryLog: Inspection = ({ there, wayBack }) => {
  const { log_bin: isOn, binlog_format: format = 'ROW', gtid_mode: mode = '' } = there;
  const seconds =
    Number(there['binlog_expire_logs_seconds']) || Number(there['expire_logs_days'] ?? 0) * DAY;
  const expires = seconds > 0 && there['binlog_expire_logs_auto_purge'] !== 'OFF';
  return found(
    isOn !== 'ON' &&
      blocker(
        'The source has no binary log.',
        'Remove skip-log-bin and disable-log-bin from its options, and restart it.',
      ),
    format !== 'ROW' &&
      blocker(
        `The source's binlog_format is ${format}.`,
        'Run this on the source, then reconnect the applications:',
        persist('binlog_format', 'ROW'),
      ),
    mode.endsWith('PERMISSIVE') &&
      blocker(
        `The source's gtid_mode is ${mode}.`,
        'When its replicas have caught up, finish the change on the source:',
        mode.startsWith('ON')
          ? [persist('enforce_gtid_consistency', 'ON'), persist('gtid_mode', 'ON')]
          : persist('gtid_mode', 'OFF'),
      ),
    expires &&
      seconds < DAY &&
      (seconds < HOUR ? blocker : warning)(
        `The source purges binary logs after ${seconds} s, and they must outlast the copy.`,
        ON_SOURCE,
        persist('binlog_expire_logs_seconds', '604800'),
      ),
    wayBack &&
      there['log_bin_trust_function_creators'] === 'OFF' &&
      warning(
        'Creating a trigger or a function after the cutover would end the way back.',
        ON_SOURCE,
        persist('log_bin_trust_function_creators', 'ON'),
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
        setting.endsWith('conversions')
          ? ['Omit --way-back, or run on the source:', persist(setting, '')]
          : 'Omit --way-back, or restart the source without that option.',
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
        'Migrate from the primary. If the channel is unused, run on the source:',
        ['STOP REPLICA', 'RESET REPLICA ALL'].map(
          (verb) => `${verb} FOR CHANNEL ${readable(channel['Channel_Name'] ?? '')};`,
        ),
      ),
    ),
    (await isInGroup(source)) &&
      (await source.value('SELECT @@global.group_replication_single_primary_mode')) === '0' &&
      blocker(
        "The source is in a multi-primary group, so other members' writes would pass the fence.",
        'Send all writes to the source. To make it the only primary, run on the source:',
        'SELECT group_replication_switch_to_single_primary_mode(@@server_uuid);',
      ),
  );
}

export async function preparedTransactions({
  source,
}: Pick<Subject, 'source'>): Promise<readonly Finding[]> {
  const prepared =
    await source.query<Record<'formatID' | 'gtrid_length' | 'data', string>>(
      'XA RECOVER CONVERT XID',
    );
  return found(
    prepared.length > 0 &&
      blocker(
        'The source has prepared XA transactions, which cannot be followed.',
        'Let their transaction manager end them, and use no XA during the migration. To discard abandoned ones, run on the source:',
        prepared.map(({ formatID, gtrid_length: length, data }) => {
          const end = '0x'.length + 2 * Number(length);
          return `XA ROLLBACK x'${data.slice(2, end)}', x'${data.slice(end)}', ${formatID};`;
        }),
      ),
  );
}
