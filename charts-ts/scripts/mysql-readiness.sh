# Readiness of a MySQL pod. It is ready as a primary that takes writes, or as a replica that lets
# clients in, is connected, can acknowledge, and is less than a second behind. For WARM_UP_SECONDS
# after its start, a replica must also have reloaded its buffer pool.
# A member of a standby site is ready whenever it lets clients in, even without the other site.
# The caller loads mysql-client.sh first.

# Returns "ready", or the reason why not. Both times are from the primary's clock.
readiness_query="SELECT CASE
  WHEN @@GLOBAL.offline_mode THEN 'closed'
  WHEN NOT @@GLOBAL.super_read_only AND NOT @@GLOBAL.read_only THEN
    IF(@@GLOBAL.rpl_semi_sync_source_enabled, 'ready', 'writable, but semi-synchronous replication is off')
  WHEN EXISTS (
    SELECT 1 FROM performance_schema.replication_connection_configuration
    WHERE channel_name = '' AND user = 'holdfast_site' AND host <> 'fenced.invalid') THEN 'ready'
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
  ELSE IFNULL((
    SELECT CONCAT('reloading the buffer pool (', 10 * FLOOR(IF(l.variable_value LIKE 'Loading %', 0,
      10 * REGEXP_SUBSTR(l.variable_value, '[0-9]+') / REGEXP_SUBSTR(l.variable_value, '[0-9]+', 1, 2))), '%)')
    FROM performance_schema.global_status l
    WHERE l.variable_name = 'Innodb_buffer_pool_load_status' AND l.variable_value LIKE 'Load%' AND (
      SELECT variable_value FROM performance_schema.global_status
      WHERE variable_name = 'Uptime') < ${WARM_UP_SECONDS:-0}
  ), 'ready') END;"

# New connections get a renewed certificate. The others stay.
reload_certificate() {
  [ /etc/holdfast-tls/tls.crt -nt "$certificate_read" ] || return 0
  touch "$certificate_read.new"
  query 'ALTER INSTANCE RELOAD TLS' && mv "$certificate_read.new" "$certificate_read"
}

# The operator reads the volume's free space and size from these variables: see operator/mysql/status/disk-space.ts.
# The first takes whole MiB, and with STRICT_ALL_TABLES refuses a value that it would have to round.
free_space_statement() {
  stat -f -c 'SET GLOBAL myisam_max_sort_file_size = %a * %S DIV 1048576 * 1048576,
    GLOBAL myisam_sort_buffer_size = %b * %S;' /var/lib/mysql 2>/dev/null ||
    echo 'SET GLOBAL myisam_max_sort_file_size = DEFAULT;'
}

# --- in one long-lived session, for mysql.sh, which defines `run`, `say` and `nap` ---

# The sync proxy serves the file's first line while it is recent: see common/servers/sync-proxy/readiness.ts.
# The file is not truncated, so that a probe never finds it empty.
record_readiness() {
  recorded=
  [ ! -e "$READINESS_FILE" ] || read -r recorded <"$READINESS_FILE"
  printf '%s\n' "$1" 1<>"$READINESS_FILE"
  [ "$1" != "$recorded" ] || return 0
  if [ "$1" = ready ]; then say ready; else say "not ready: $1"; fi
}

# Prints statements for the client, and reads its results, until the client exits.
poll_readiness() {
  # The global values are chosen for applications. A query without a row would block the read below.
  echo 'SET autocommit = ON, wait_timeout = 60, sql_select_limit = 1;'
  result= polls=0
  while :; do
    reload_certificate </dev/null >&2
    # Measuring takes a process. A member that may be about to be re-seeded needs a current value.
    if [ "$result" != ready ] || [ $((polls % 5)) -eq 0 ]; then free_space_statement; fi
    printf '%s\n' "$readiness_query"
    read -r result || return
    record_readiness "$result"
    polls=$((polls + 1))
    if [ "$result" = ready ]; then nap 2; else nap 1; fi
  done
}

publish_readiness() {
  while :; do
    # shellcheck disable=SC2094 # a FIFO
    poll_readiness <"$run/results" |
      run_client --unbuffered --skip-reconnect >"$run/results" 2>"$run/session-error"
    read -r error <"$run/session-error"
    record_readiness "no session with mysqld${error:+: $error}"
    nap 2
  done
}
