import { LOOPBACK, MONITOR_USER } from '../../names.ts';

/** The environment variable from which mysqld_exporter reads its password. */
export const EXPORTER_PASSWORD_VARIABLE = 'MYSQLD_EXPORTER_PASSWORD';

/**
 * The options of mysqld_exporter for the member on this host. The default collectors, and the two
 * that are added, read only counters: their cost does not grow with the number of tables.
 * @param listen `HOST:PORT`, or `:PORT` for all addresses
 */
export const exporterOptions = (mysqlPort: number, listen: string): readonly string[] => [
  '--config.my-cnf=/dev/null',
  `--mysqld.address=${LOOPBACK}:${mysqlPort}`,
  `--mysqld.username=${MONITOR_USER}`,
  `--web.listen-address=${listen}`,
  '--collect.info_schema.innodb_metrics',
  '--collect.info_schema.processlist',
  // One series for each client address would grow with every rollout of an application.
  '--no-collect.info_schema.processlist.processes_by_host',
  // Only MariaDB and Percona Server have this table.
  '--no-collect.info_schema.query_response_time',
];
