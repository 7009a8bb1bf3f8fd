import { anyOf } from '../../../../common/mysql/known-variables.ts';
import { quoted } from '../../../../common/sql/quote.ts';
import type { MigrationSession } from '../../session.ts';
import { type Finding, found, incompatible, note } from '../finding.ts';
import { readable } from '../remedies.ts';
import type { Inspection } from '../subject.ts';

/** Extensions that only administrators use, or whose use another check finds. */
const IRRELEVANT = anyOf(`clone *group_replication* rpl_semi_sync_* thread_pool tp_* *telemetry
  *component_log_* *component_mysqlbackup *component_reference_cache *component_replication_*`);
/** Extensions that protect the source, and that nobody should be told to uninstall. */
const PROTECTIONS = anyOf('*validate_password *connection_control* *audit* *firewall*');

/**
 * Each kind's query for the names, and the statement that removes one. The checks of accounts,
 * tables and indexes cover the omitted plugin types. A plugin without a library is part of MySQL.
 */
const KINDS: readonly (readonly [string, string, (name: string) => string])[] = [
  ['loadable function', 'SELECT name FROM mysql.func', (name) => `DROP FUNCTION ${quoted(name)};`],
  [
    'plugin',
    `SELECT PLUGIN_NAME AS name FROM information_schema.PLUGINS
      WHERE PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NOT NULL
        AND PLUGIN_TYPE NOT IN ('AUTHENTICATION', 'STORAGE ENGINE', 'FTPARSER', 'KEYRING')`,
    (name) => `UNINSTALL PLUGIN ${quoted(name)};`,
  ],
  [
    'component',
    'SELECT component_urn AS name FROM mysql.component',
    (name) => `UNINSTALL COMPONENT ${readable(name)};`,
  ],
];

const namesOn = async (session: MigrationSession, sql: string): Promise<readonly string[]> =>
  (await session.query<{ name: string }>(sql)).map(({ name }) => name);

/** Finds the loadable functions, plugins and components that only the source has. */
export const extensions: Inspection = async ({ source, cluster }) => {
  const findings: Finding[] = [];
  const protections: string[] = [];
  // These functions can be built in, or come from a component that mysql.component does not list.
  const hashing = await cluster.query("DO MD5('')").then(
    () => ['file://component_classic_hashing'],
    () => [],
  );
  for (const [kind, sql, removal] of KINDS) {
    const present = [...hashing, ...(await namesOn(cluster, sql))];
    for (const name of await namesOn(source, sql)) {
      if (present.includes(name) || IRRELEVANT.test(name)) continue;
      if (PROTECTIONS.test(name)) protections.push(name);
      else
        findings.push(
          incompatible(
            `The cluster lacks the source's ${kind} ${name}.`,
            'When no application needs it, run on the source:',
            removal(name),
          ),
        );
    }
  }
  const [x] = await source.query("SHOW GLOBAL STATUS LIKE 'Mysqlx_sessions_accepted'");
  return found(
    ...findings,
    protections.length > 0 &&
      note(`The cluster lacks these security extensions of the source: ${protections.join(', ')}.`),
    Number(x?.['Value']) > 0 &&
      note(
        'Clients have used the X Protocol of the source. The cluster has only the classic protocol.',
      ),
  );
};
