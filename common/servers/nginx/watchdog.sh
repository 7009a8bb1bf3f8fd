# Runs nginx with a watchdog beside it. Usage: sh watchdog.sh DIRECTORY NGINX [ARGUMENT…]
#
# The watchdog tells nginx two things through DIRECTORY, as common/servers/nginx/watchdog.ts describes:
# whether nginx has just been paused, and whether its cache has room.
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

# nginx aborts a response that it cannot store, and enforces max_size only every ten seconds. So it
# may store only while the link cache-on exists. The cache can be a volume of its own.
cache=$directory/cache
# nginx's cache loader deletes foreign files, unless they are named like its temporary files.
probe=$cache/write-test.0000000000
# Sizes are in KiB. This much must stay free, or half of a small volume.
margin=262144
# A cache above this size is emptied. It exceeds max_size, and is well below the emptyDir's limit.
largest=327680
free=0 grown=0 used=0 has_room=no is_growing=no

# Sets `free` and `has_room`, and adds the space that was used since the last call to `grown`.
measure() {
  before=$free
  has_room=no is_growing=no
  # The numbers are found by the percentage, because the names around them may contain spaces.
  set -f
  # shellcheck disable=SC2046
  set -- $(df -Pk "$cache/")
  set +f
  while [ $# -ge 4 ]; do
    case $4 in [0-9]*%) break ;; *) shift ;; esac
  done
  [ $# -ge 4 ] || return 0
  free=$3
  [ "$free" -ge "$before" ] || grown=$((grown + before - free))
  if [ "$free" -ge "$margin" ] || [ "$free" -ge $(($1 / 2)) ]; then has_room=yes; fi
}

# df does not show the limit of an emptyDir. du is slow, so it runs once for each 32 MiB of growth,
# or when the growth may have passed the limit.
is_too_large() {
  [ "$grown" -ge 32768 ] || [ $((used + grown)) -gt "$largest" ] || return 1
  grown=0 is_growing=yes
  used=$(du -sk "$cache/")
  used=${used%%[!0-9]*}
  [ "${used:=0}" -gt "$largest" ]
}

# Deletes only nginx's own files, whose names begin with an MD5 hash.
empty_cache() {
  rm -f "$directory/cache-on"
  find "$cache/" -type f -name '[0-9a-f]???????????????????????????????*' -delete
  measure
}

is_writable() {
  printf '%65536s' '' >>"$probe"
  written=$?
  # Emptied in a separate step: ext4 flushes a file that is truncated and written before it is closed.
  true >"$probe"
  return "$written"
}

# Sets `interval`, which is short while a burst of responses could fill the volume in two seconds.
check_cache() {
  for name in cache proxy client_body; do
    [ -d "$directory/$name" ] || mkdir "$directory/$name"
  done
  # An idle cache is measured only twice a minute, which saves starting df.
  # shellcheck disable=SC3013
  if ! { [ "$has_room" = yes ] && [ "$is_growing" = no ] && [ "$probe" -nt "$cache/" ] && is_same_batch; }; then
    measure
  fi
  if [ -L "$directory/cache-on" ] || ! is_same_batch; then
    if [ "$has_room" = no ] || is_too_large; then empty_cache; fi
  fi
  interval=2
  if [ "$has_room" = yes ] && is_writable; then
    [ -L "$directory/cache-on" ] || ln -s cache "$directory/cache-on"
    [ "$free" -ge $((2 * margin)) ] || interval=0.1
  elif [ -L "$directory/cache-on" ]; then
    empty_cache
  fi
}

# Whether this check and the previous one fall into the same half minute.
is_same_batch() {
  [ "$now" -ge "$previous" ] && [ $((now / 30)) -eq $((previous / 30)) ]
}

# Files of past seconds matter only if the clock is set back, so they are removed in batches.
remove_old_files() {
  ! is_same_batch || return 0
  set --
  for file in "$directory"/lease/*; do
    second=${file##*/}
    second=${second%.tls}
    if [ "$second" -lt $((now - 1)) ] || [ "$second" -gt $((now + 8)) ]; then set -- "$@" "$file"; fi
  done
  rm -f "$@"
}

watch_over() {
  while sleep "$interval"; kill -0 "$nginx"; do
    [ -d "$directory" ] || continue
    now=$(date +%s) || continue
    renew_lease
    check_cache
    remove_old_files
    previous=$now
  done
}

now=0 previous=0 interval=2
{
  rm -rf "$directory/lease"
  now=$(date +%s) && renew_lease
  check_cache
} 2>/dev/null
watch_over >/dev/null 2>&1 &
exec "$@"
