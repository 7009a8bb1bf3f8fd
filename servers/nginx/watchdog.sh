# Runs nginx with a watchdog beside it. Usage: sh watchdog.sh DIRECTORY NGINX [ARGUMENT…]
#
# The watchdog tells nginx two things through DIRECTORY, as servers/nginx/watchdog.ts describes:
# whether nginx has just been paused, and whether it can write its cache.
set -u
directory=$1
shift
# The shell becomes nginx, and keeps its PID.
nginx=$$

# Sets `states` to the state letters of nginx and its children, other than the watchdog. It stays
# empty without Linux's /proc.
read_states() {
  states= children= self=
  read -r self _ </proc/self/stat
  read -r children <"/proc/$nginx/task/$nginx/children"
  [ -n "$children" ] || return 0
  for pid in $nginx $children; do
    [ "$pid" != "$self" ] || continue
    read -r stat <"/proc/$pid/stat" || continue
    stat=${stat##*) }
    states=$states${stat%% *}
  done
}

# Whether nginx or a worker is stopped by a signal. If the watchdog is paused too, it need not know.
is_stopped() {
  read_states
  case $states in *T*) return 0 ;; *) return 1 ;; esac
}

# Whether nginx goes to sleep, which shows that it has read every request that was waiting.
falls_idle() {
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    sleep 0.03
    read_states
    case $states in '') return 1 ;; *[!S]*) ;; *) return 0 ;; esac
  done
  return 1
}

# grant DIRECTORY FIRST [SUFFIX]: creates a file for each second from FIRST seconds from now up to eight.
grant() {
  second=$((now + $2))
  while [ "$second" -le $((now + 8)) ]; do
    [ -e "$1/$second${3-}" ] || true >"$1/$second${3-}" || return 1
    second=$((second + 1))
  done
}

# After a pause, the current second and the next one have no file, so nginx refuses the writes that
# have waited for it. Those seconds are granted early once it has done so. That excludes new TLS
# connections, whose clients send their request only after the handshake.
extend_lease() {
  grant "$directory/lease" 2 && grant "$directory/lease" 2 .tls || return 1
  [ -e "$directory/lease/$((now + 1))" ] || ! falls_idle || grant "$directory/lease" 0
}

# If no file can be created, the whole check is turned off.
renew_lease() {
  if [ -d "$directory/lease" ]; then
    is_stopped || extend_lease || rm -rf "$directory/lease"
  else
    mkdir -p "$directory/lease.new" && grant "$directory/lease.new" 0 &&
      grant "$directory/lease.new" 0 .tls && mv "$directory/lease.new" "$directory/lease"
  fi
}

# nginx aborts a response that it cannot store, so it caches only while the directory exists.
check_disk() {
  if printf '%65536s' '' >>"$directory/write-test"; then
    for name in cache proxy client_body; do
      [ -d "$directory/$name" ] || mkdir "$directory/$name"
    done
  else
    rm -rf "$directory/cache"
  fi
  # Emptied in a separate step: ext4 flushes a file that is truncated and written before it is closed.
  true >"$directory/write-test"
}

# Files of past seconds matter only if the clock is set back, so they are removed in batches.
remove_old_files() {
  [ "$now" -lt "$previous" ] || [ $((now / 30)) -ne $((previous / 30)) ] || return 0
  set --
  for file in "$directory"/lease/*; do
    second=${file##*/}
    second=${second%.tls}
    if [ "$second" -lt $((now - 1)) ] || [ "$second" -gt $((now + 8)) ]; then set -- "$@" "$file"; fi
  done
  rm -f "$@"
}

watch_over() {
  previous=0
  while sleep 2; kill -0 "$nginx"; do
    [ -d "$directory" ] || continue
    now=$(date +%s) || continue
    renew_lease
    check_disk
    remove_old_files
    previous=$now
  done
}

{
  rm -rf "$directory/lease"
  now=$(date +%s) && renew_lease
} 2>/dev/null
watch_over >/dev/null 2>&1 &
exec "$@"
