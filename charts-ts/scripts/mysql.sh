# Process 1 of a MySQL pod: starts mysqld, and restarts it when it ends, as it does after a CLONE.
# Needs only bash, coreutils, grep and the server's own client.
[ -n "${BASH_VERSION:-}" ] || exec bash --posix "$0"
set -u
umask 077
export LC_ALL=C

volume=/var/lib/mysql
run=/run/mysqld
settings=/etc/holdfast

say() { printf 'holdfast: %s\n' "$*" >&2; }

. "$settings/mysql-client.sh"
. "$settings/accounts.sh"
. "$settings/mysql-files.sh"
. "$settings/mysql-damage.sh"
. "$settings/mysql-readiness.sh"
. "$settings/mysql-reserve.sh"
. "$settings/mysql-rewind.sh"
. "$settings/mysql-upgrade.sh"

# The background loops start no process while nothing happens.

# Like sleep, but a builtin: it reads from a pipe to which nothing is written.
# shellcheck disable=SC3045 # this script runs in bash
nap() { read -r -t "$1" _ <>"$run/silent" || [ $? -gt 128 ] || sleep "$1"; }

# Whether the file on the standard input has grown since the last call.
# shellcheck disable=SC3045
has_grown() { read -r -n 1 _ && cat >/dev/null; }

# --- stopping ---

stopping=
mysqld_pid=
on_term() {
  stopping=yes
  # Without mysqld there is nothing to stop.
  [ -n "$mysqld_pid" ] || exit 0
}
trap on_term TERM INT

# `holdfast pause MEMBER` creates this file, which keeps mysqld stopped but the pod running.
pause_file=$volume/paused
pausing=
trap 'pausing=yes' USR1

stop_when_paused() {
  until [ -e "$pause_file" ]; do nap 1; done
  sh "$settings/mysql-prestop.sh"
  kill -USR1 $$
  # If a child exits just as a signal interrupts `wait`, bash misses that exit, and waits forever.
  while :; do nap 60; done
}

wait_while_paused() {
  [ -e "$pause_file" ] || return 0
  say "paused for maintenance: holdfast resume $POD_NAME starts mysqld"
  while [ -e "$pause_file" ]; do nap 1; done
}

# The bytes that mysqld has read from and written to files.
io_bytes() {
  bytes=0
  while read -r counter value; do
    case $counter in [rw]char:) bytes=$((bytes + value)) ;; esac
  done <"/proc/$mysqld_pid/io"
  echo "$bytes"
} 2>/dev/null

# A large buffer pool takes minutes to flush, and a crash recovery would take longer. The pod's grace
# period limits the wait. See common/system/io-progress.ts.
kill_when_stuck() {
  seconds=0
  while before=$(io_bytes) && nap 20 && [ $(($(io_bytes) - before)) -ge 65536 ]; do
    seconds=$((seconds + 20))
    say "mysqld is still writing its data after $seconds s"
  done
  kill -KILL "$mysqld_pid" 2>/dev/null
}

# See mysql-close-clients.sh.
stop_mysqld() {
  say "stopping: closing client connections"
  if said=$(timeout -s KILL 2 sh -c ". $settings/mysql-client.sh
    . $settings/mysql-close-clients.sh; close_clients" 2>&1); then
    say "clients are closed: SIGTERM"
    kill -TERM "$mysqld_pid"
  else
    say "closing client connections failed, sending SIGKILL: ${said:-no response within 2 s}"
    kill -KILL "$mysqld_pid"
  fi
  kill_when_stuck 9>&- &
  stuck_pid=$!
  while kill -0 "$mysqld_pid" 2>/dev/null; do wait "$mysqld_pid"; done
  kill -KILL "$stuck_pid" 2>/dev/null
  wait "$stuck_pid" "$tee_pid" 2>/dev/null
  say "mysqld has stopped"
  [ -z "$stopping" ] || exit 0
}

# Waits; SIGTERM ends it.
pause() { sleep "$1" & wait $!; }

# --- before each start ---

# See choose_name_case.
name_case=0

# Makes a data directory without accounts and transactions. Without syncs it takes half the time.
make_empty() {
  echo "$no_accounts" >"$run/initialise.sql"
  mysqld --no-defaults --initialize-insecure --datadir="$1" \
    --init-file="$run/initialise.sql" --tmpdir=/tmp --auto-generate-certs=OFF --mysqlx=OFF \
    --secure-file-priv=NULL --innodb-redo-log-capacity=64M --innodb-use-native-aio=OFF \
    --innodb-flush-method=nosync --lower-case-table-names="$name_case" \
    >"$run/initialise.log" 2>&1
  code=$?
  log=$(cat "$run/initialise.log")
  case $log in *'[ERROR]'*) code=1 ;; esac
  if [ "$code" -ne 0 ]; then say "initializing the data directory failed: $log"; return 1; fi
  mark_name_case "$1"
}

# It is made beside its place and renamed, so that half of it is never started.
initialise() {
  say "initializing an empty data directory"
  rm -rf "$volume/partial"
  make_empty "$volume/partial" && sync -f "$volume/partial" && mv "$volume/partial" "$data"
}

series_fits() {
  version=$(mysqld --version)
  series=$(series_of "${version#*Ver }")
  found=$(incompatible_version "$series")
  if [ -n "$found" ]; then
    say "refused: the volume holds data of MySQL $found, and this image has $series." \
      "Set images.mysql to an image of MySQL $found. Only holdfast upgrade-mysql changes the series."
    # The maintenance reconciler then holds the rollout.
    touch "$run/series-refused"
    return 1
  fi
  rm -f "$run/series-refused"
  echo "$series" >"$volume/series"
}

write_options() {
  printf '[mysqld]\n%s\n%s' "$(restored_options "${MYSQL_OPTIONS:-}")" "${MYSQL_OPTIONS:-}" \
    >"$run/options.cnf"
}

prepare() {
  release_reserve_for_start
  upgrade_volume
  series_fits && put_broken_data_aside && choose_name_case "${MYSQL_OPTIONS:-}" || return 1
  # Temporary files that a killed mysqld has left.
  rm -rf "$volume/tmp"
  mkdir "$volume/tmp" || return 1
  [ -e "$data" ] || initialise || return 1
  write_options || return 1
  (
    : "${MYSQL_DEFAULT_ZONE_SQL:=$(restored_zone "${MYSQL_OPTIONS:-}")}"
    accounts
  ) >"$run/accounts.sql" || return 1
  # A killed mysqld leaves the lock. The next one would respect it if another process has the pid.
  rm -f "$run/mysqld.sock" "$run/mysqld.sock.lock"
  rewind "$POD_NAME"
  prepare_start "$run/first-start.sql"
}

# --- when mysqld fails: what mysql-damage.sh and mysql-rewind.sh need ---

peers=
for member in $MEMBERS; do [ "$member" = "$POD_NAME" ] || peers="$peers $member"; done
namespace=${MEMBERS_DOMAIN#*.}
shell_prefix="kubectl -n ${namespace%%.*} exec $POD_NAME -c mysql -- "

# A copy of the latest run's part of the pod's log.
run_log=/tmp/mysqld.log
output() { cat "$run_log"; }

ask() {
  printf '%s\n' "$2" |
    ASK=$1.$MEMBERS_DOMAIN timeout 5 sh -c '. /etc/holdfast/mysql-client.sh; run_client'
}

# The members of two sites have different server IDs: see common/mysql/sites.ts.
site=$(printf '%s' "${SITE-}" | sed -n 's/^{"id":"\([0-9a-f]*\)".*/\1/p')
server_id=$((${POD_NAME##*-} + 1))
[ -z "$site" ] || server_id=$((server_id + 0x$site / 2 + 8192))

# Replaces the shell that calls it.
exec_mysqld() {
  exec mysqld --defaults-file="$settings/my.cnf" --server-id="$server_id" \
    --report-host="$POD_NAME.$MEMBERS_DOMAIN" --admin-address="$POD_IP" \
    --lower-case-table-names="$name_case" "$@"
}

mysqld_with() {
  rm -f "$run/mysqld.sock" "$run/mysqld.sock.lock"
  (exec_mysqld "$@")
}

# review FUNCTION ARGS…: keeps the problem in a file, which `holdfast status` reads.
review() {
  problem=$(cat "$run/problem" 2>/dev/null)
  known=$problem
  "$@"
  [ "$problem" != "$known" ] || return 0
  printf '%s' "$problem" >"$run/problem.new" && mv "$run/problem.new" "$run/problem"
  [ -z "$problem" ] || say "$POD_NAME $problem"
}

# A full volume can block the readiness check, which then publishes nothing.
publish_free_space() {
  free_space_statement | timeout 10 sh -c '. /etc/holdfast/mysql-client.sh; run_client'
}

# mysqld logs that its disk is full.
publish_full_volume() {
  measure_volume && [ "$free_kib" -lt "$full_kib" ] || return 0
  publish_free_space
}

# The interval differs between members, so that two damaged replicas do not stop at the same moment.
kill_when_damaged() {
  exec <"$run_log"
  while nap $((5 + ${POD_NAME##*-})); do
    has_grown || [ -s "$run/problem" ] || continue
    publish_full_volume </dev/null
    review review_running </dev/null
    [ -z "$repair" ] || { say "stopping mysqld to repair its data directory"; kill -KILL "$mysqld_pid"; }
    # kubelet evicts a pod whose /tmp is too large. The messages of the start stay.
    [ "$(stat -c %s "$run_log")" -lt 50000000 ] || { truncate -s 1M "$run_log"; exec <"$run_log"; }
  done
}

kill_on_request() {
  until [ -e "$kill_request" ]; do nap 1; done
  say "killing mysqld for a rewind, as the operator has requested"
  kill -KILL "$mysqld_pid"
}

# Keeps a named pipe open until mysqld begins to exit, which the sync proxy reports to the operator.
# See common/servers/sync-proxy/mysqld-exit.ts.
signal_exit() {
  [ -n "${MYSQLD_EXIT_PIPE:-}" ] || return 0
  [ -p "$MYSQLD_EXIT_PIPE" ] || mkfifo "$MYSQLD_EXIT_PIPE" || return
  while read -r size pages _ <"/proc/$mysqld_pid/statm" && [ "$size" -gt 0 ]; do
    if [ "$pages" -lt 262144 ]; then nap 1; else nap 0.02; fi
  done 2>/dev/null 8<>"$MYSQLD_EXIT_PIPE"
}

# --- the slow query log ---

# mysqld writes it only to a regular file, which my.cnf names. tail copies that to the pod's log.
slow_log=/tmp/slow.log
forward_slow_log() {
  tail -n +1 -F "$slow_log" 2>/dev/null &
  while nap 2; do
    [ -e "$slow_log" ] || continue
    [ "$slow_log" -ef /dev/stdin ] || exec <"$slow_log"
    has_grown || continue
    [ "$(stat -c %s "$slow_log")" -ge 10485760 ] || continue
    : >"$slow_log"
    exec <"$slow_log"
  done
}

# --- the links of binlogs, and the reserve ---

# Old links also go while mysqld runs for months. The operator expects a purge to free its space
# within seconds.
drop_binlog_links() {
  handled= rounds=0
  while nap 2; do
    rounds=$((rounds + 1))
    [ $((rounds % 1800)) -ne 0 ] || drop_old_binlogs 2>/dev/null
    if is_reserve_requested; then
      tend_reserve
      # The operator purges only once it sees the space, and waiting writes soon use that up.
      publish_free_space
    elif [ $((rounds % 15)) -eq 1 ] && ! has_whole_reserve; then
      tend_reserve
    fi
    read -r first 2>/dev/null <"$data/binlog.index" || continue
    [ "$first" != "$handled" ] || continue
    drop_purged_binlogs 2>/dev/null
    handled=$first
  done
}

# --- the loop ---

start_mysqld() {
  pausing=
  touch "$certificate_read"
  tee -a "$run_log" <"$run/output" >&2 &
  tee_pid=$!
  (
    export MYSQLD_PARENT_PID=1
    # shellcheck disable=SC2086 # a list of options
    exec_mysqld --datadir="$data" $more
  ) >"$run/output" 2>&1 &
  mysqld_pid=$!
  # Without the pipe of hold_pipe, for which the next pod would wait.
  kill_when_damaged 9>&- &
  watcher_pid=$!
  kill_on_request 9>&- &
  killer_pid=$!
  signal_exit 9>&- &
  signaler_pid=$!
  stop_when_paused 9>&- &
  pauser_pid=$!
}

# Returns mysqld's exit code. Does not return when the pod is stopped.
run_mysqld() {
  start_mysqld
  while :; do
    wait "$mysqld_pid"
    code=$?
    [ -z "$stopping$pausing" ] || stop_mysqld
    # wait also returns after a signal. Once it has returned for mysqld's end, the pid is gone.
    kill -0 "$mysqld_pid" 2>/dev/null || break
  done
  mysqld_pid=
  kill -KILL "$watcher_pid" "$killer_pid" "$signaler_pid" "$pauser_pid" 2>/dev/null
  wait "$watcher_pid" "$killer_pid" "$signaler_pid" "$pauser_pid" "$tee_pid" 2>/dev/null
  return "$code"
}

write_client_settings || { say "writing $run failed"; exit 1; }
write_options || exit 1
rm -f "$run/output" "$run/silent" "$run/results"
mkfifo "$run/output" "$run/silent" "$run/results" || exit 1
: >"$slow_log"
# Before hold_pipe, whose pipe they must not inherit.
forward_slow_log &
if [ -n "${READINESS_FILE:-}" ]; then publish_readiness & fi
until release_reserve_for_start; hold_pipe; do say "the volume cannot be written: free space on it"; pause 5; done
wait_for_others
drop_binlog_links &

# Seconds before the next start: none at first, then doubled after each end that comes soon.
delay=0
failures=0
while [ -z "$stopping" ]; do
  wait_while_paused
  prepare 2>"$run_log"
  code=$?
  output >&2
  if [ "$code" -eq 0 ]; then
    started=$(date +%s)
    run_mysqld
    code=$?
    if [ -n "$pausing" ]; then delay=0 failures=0; continue; fi
    lasted=$(($(date +%s) - started))
    say "mysqld exited with code $code after $lasted s"
    # 16 asks for a restart, after CLONE and RESTART.
    if [ "$code" -eq 16 ] || [ "$lasted" -gt 30 ]; then delay=0 failures=0; fi
  else
    say "mysqld cannot be started"
    [ "$delay" -gt 0 ] || delay=1
  fi
  if [ "$code" -ne 16 ]; then
    failures=$((failures + 1))
    review review_failure "$failures" "$code"
    [ -z "$repair" ] || delay=0 failures=0
    # Again after each failure, so that it is among the last lines of the log.
    [ -z "$problem" ] || [ "$problem" != "$known" ] || say "$POD_NAME $problem"
  fi
  [ "$delay" -eq 0 ] || pause "$delay"
  case $delay in 0) delay=1 ;; 1) delay=2 ;; 2) delay=4 ;; *) delay=8 ;; esac
done
exit 0
