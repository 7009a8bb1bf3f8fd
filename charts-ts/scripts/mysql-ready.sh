# Readiness of a MySQL pod. It is ready as a primary that takes writes, or as a replica that lets
# clients in, is connected, can acknowledge, and is less than a second behind.
. /etc/holdfast/mysql-client.sh

# New connections get a renewed certificate. The others stay.
if [ /etc/holdfast-tls/tls.crt -nt "$certificate_read" ]; then
  touch "$certificate_read.new"
  query 'ALTER INSTANCE RELOAD TLS' && mv "$certificate_read.new" "$certificate_read"
fi

# The operator reads the volume's free space from this variable: see operator/mysql/disk-space.ts.
free=$(stat -f -c '%a * %S' /var/lib/mysql 2>/dev/null)

# Both times are from the primary's clock.
answer=$(query "
SET GLOBAL myisam_max_sort_file_size = ${free:-DEFAULT};
SELECT CASE
  WHEN @@GLOBAL.offline_mode THEN 'closed'
  WHEN NOT @@GLOBAL.super_read_only AND NOT @@GLOBAL.read_only THEN
    IF(@@GLOBAL.rpl_semi_sync_source_enabled, 'ready', 'writable, but semi-synchronous replication is off')
  WHEN NOT EXISTS (
    SELECT 1 FROM performance_schema.replication_connection_status
    WHERE channel_name = '' AND service_state = 'ON') THEN 'not connected to a primary'
  WHEN NOT EXISTS (
    SELECT 1 FROM performance_schema.replication_applier_status
    WHERE channel_name = '' AND service_state = 'ON') THEN 'the replication applier is stopped'
  WHEN (
    SELECT variable_value FROM performance_schema.global_status
    WHERE variable_name = 'Rpl_semi_sync_replica_status') <> 'ON' THEN 'semi-synchronous replication is off on this replica'
  WHEN (
    SELECT TIMESTAMPDIFF(
      MICROSECOND, w.at, c.last_queued_transaction_original_commit_timestamp)
    FROM performance_schema.replication_connection_status c, (
      SELECT MAX(last_applied_transaction_original_commit_timestamp) AS at
      FROM performance_schema.replication_applier_status_by_worker WHERE channel_name = '') w
    WHERE c.channel_name = '' AND w.at > '1970-01-02'
      AND NOT GTID_SUBSET(c.received_transaction_set, @@GLOBAL.gtid_executed)
  ) > 1000000 THEN 'replication lag exceeds 1 second'
  ELSE 'ready' END")
[ "$answer" = ready ] || { echo "${answer:-no response from mysqld}"; exit 1; }
