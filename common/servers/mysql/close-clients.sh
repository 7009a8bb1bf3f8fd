# The first half of stopping mysqld, on both platforms. On SIGTERM, mysqld returns OK for every
# commit that still waits for its acknowledgement, though no replica may have it. So SIGTERM is only
# sent after close_clients has succeeded. If it fails or hangs, the caller sends SIGKILL instead,
# which loses nothing that was reported to a client.
#
# The caller defines MYSQL_REPLICATION_USER, and `query STATEMENTS [OPTION…]`, which runs the mysql
# client in batch mode as the supervisor, with the options after -e: before it, --force is ignored.

# Reads the caller's connection ID, then the process list. Prints a KILL or "administrator" for each
# client.
kill_statements() {
  # In a multibyte locale, a truncated statement could swallow the end of its line.
  LC_ALL=C
  tab=$(printf '\t')
  read -r own_id
  while IFS=$tab read -r id user _ _ command _; do
    [ "$id" != "$own_id" ] || continue
    case $user in "$MYSQL_REPLICATION_USER" | 'system user' | event_scheduler) continue ;; esac
    case $user:$command in
      *:Daemon) ;;
      holdfast_* | *:Killed | *:Connect) echo "KILL $id;" ;;
      *) echo administrator ;;
    esac
  done
}

close_clients() {
  # offline_mode disconnects ordinary clients, but neither holdfast's privileged accounts nor
  # administrators. Replicas stay connected to receive the last commits.
  # The list in INFORMATION_SCHEMA needs a temporary table, which can crash mysqld on a full disk.
  # The timeout, a second below its default, tells the operator not to open this replica again.
  sessions=$(query 'SET GLOBAL rpl_stop_replica_timeout = 31535999, GLOBAL offline_mode = ON;
    SELECT CONNECTION_ID(); SHOW PROCESSLIST') || return 1
  kills=$(printf '%s\n' "$sessions" | kill_statements) || return 1
  case $kills in
    '') return 0 ;;
    # An administrator could reconnect despite offline_mode, and commit again.
    *administrator*) echo "an administrator is connected"; return 1 ;;
  esac
  # Error 1094: that client has already disconnected. The marker proves that every KILL was sent.
  result=$(query "$kills SELECT 'closed'" --force 2>&1 | grep -v '^ERROR 1094 ')
  [ "$result" = closed ] || { echo "$result"; return 1; }
}

# Before a planned restart of a replica with applications' clients. While the lock is held, the
# gateways move each reader to another member at the end of its transaction: see gateway/members/replicas.ts.
drain_readers() {
  query "SET long_query_time = 3600;
    SELECT GET_LOCK('holdfast.leaving', 0), SLEEP(2.5) FROM DUAL WHERE @@global.read_only
    AND EXISTS (SELECT 1 FROM performance_schema.processlist WHERE LEFT(user, 9) <> 'holdfast_'
      AND user NOT IN ('root', 'system user', 'event_scheduler', 'unauthenticated user'))"
}
