# Starts a Sentinel. It keeps its state in its settings file, which lasts as long as the pod.
set -u
umask 077
export LC_ALL=C
run=/data
file=$run/sentinel.conf
# Its time is that of the last start.
started=$run/started

. /etc/holdfast/access.sh
. /etc/holdfast/redis-group.sh
. /etc/holdfast/sentinel-conf.sh
require_service

# Sets `master` to the server that a replica follows, if there is one.
ask_replicas() {
  for name in $first_servers; do
    # shellcheck disable=SC2046 # splits the reply into fields
    set -- $(redis_cli -h "$name.$SERVERS_DOMAIN" -p "$REDIS_PORT" ROLE)
    [ "${1:-}" = slave ] || continue
    master=$2
    return
  done
}

if [ ! -s "$file" ]; then
  ask_sentinels
  [ -n "$master" ] || ask_replicas
  [ -n "$master" ] || master=${first_servers%% *}.$SERVERS_DOMAIN
  say "the master is $master"
  { cat /etc/holdfast/sentinel.conf && sentinel_conf "$master"; } >"$file.new" &&
    mv "$file.new" "$file" || exit 1
fi

# Sets `now` to the CPU time of a process, in hundredths of a second.
read_cpu_time() {
  read -r line <"/proc/$1/stat" || return 1
  # shellcheck disable=SC2086 # splits the line into fields
  set -- ${line##*) }
  now=$((${12} + ${13}))
}

# Starts a Sentinel again when there is a reason. It reads a renewed certificate only at its start.
# And it uses the processor without end when a connection was first refused, because its Service had
# no pod, and then succeeded: the kernel keeps the error, and epoll reports it for ever (Linux 6.18,
# Redis 8.0: 5 to 30 % of a core instead of 0.7).
watch_over() {
  busy=0
  read_cpu_time "$1" || return
  last=$now
  while sleep 10; do
    read_cpu_time "$1" || return
    if [ $((now - last)) -gt 30 ]; then busy=$((busy + 1)); else busy=0; fi
    last=$now
    reason=
    [ $busy -lt 3 ] || reason='its CPU usage has been high for 30 seconds'
    [ ! "$certificate" -nt "$started" ] || reason='its certificate was renewed'
    [ -n "$reason" ] || continue
    say "restarting Sentinel because $reason"
    kill -TERM "$1"
    return
  done
}

stopping=
on_term() {
  stopping=yes
  kill -TERM "$sentinel" 2>/dev/null
}
trap on_term TERM INT

code=0
while [ -z "$stopping" ] && [ $code -eq 0 ]; do
  touch "$started"
  redis-server "$file" --sentinel &
  sentinel=$!
  watch_over "$sentinel" &
  watcher=$!
  # wait also returns after a signal.
  while kill -0 "$sentinel" 2>/dev/null; do
    wait "$sentinel"
    code=$?
  done
  kill "$watcher" 2>/dev/null
done
[ -z "$stopping" ] || exit 0
exit $code
