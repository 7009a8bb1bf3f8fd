# Before a MySQL pod is stopped: a primary waits up to 20 s until another member takes writes, but
# only while another member responds. A replica lets its readers finish.
. /etc/holdfast/mysql-client.sh

# Also true after the operator has demoted this member: it has had commits acknowledged since mysqld
# started, and follows no other member yet.
needs_successor() {
  [ "$(query "SELECT NOT @@GLOBAL.super_read_only OR @@GLOBAL.rpl_semi_sync_source_enabled OR (
    EXISTS (SELECT 1 FROM performance_schema.global_status
      WHERE variable_name = 'Rpl_semi_sync_source_yes_tx' AND variable_value <> '0')
    AND NOT EXISTS (SELECT 1 FROM performance_schema.replication_connection_status
      WHERE channel_name = '' AND service_state <> 'OFF'))" 2>/dev/null)" = 1 ]
}

# Opens one session on each other member, since repeated logins would take CPU time from the
# switchover. Returns at the first row, or when all sessions have ended, as they do when the whole
# namespace is deleted.
await_successor() {
  poll='SELECT 1 FROM DUAL WHERE NOT @@GLOBAL.read_only AND NOT @@GLOBAL.offline_mode
    AND @@GLOBAL.rpl_semi_sync_source_enabled; SET long_query_time = 3600; DO SLEEP(0.2);'
  for member in $MEMBERS; do
    [ "$member" != "$POD_NAME" ] || continue
    ASK=$member.$MEMBERS_DOMAIN timeout 20 sh -c '. /etc/holdfast/mysql-client.sh
      yes "$1" | run_client --unbuffered --skip-reconnect --connect-timeout=3' sh "$poll" &
  done 2>/dev/null | read -r _
}

# These logins come before the switchover, for which the operator waits two seconds.
if needs_successor; then
  await_successor
  # mysqld's shutdown would compete with the clients that are moving to the successor.
  sleep 1
else
  # The Services stop sending new readers meanwhile.
  sleep 1
  timeout 4 sh -c '. /etc/holdfast/mysql-client.sh; . /etc/holdfast/mysql-close-clients.sh
    drain_readers' >/dev/null 2>&1
fi
exit 0
