# Starts a Redis server. It has no data at first, since the cache is never written to disk.
set -u
umask 077
export LC_ALL=C
run=/run/redis
settings=/etc/holdfast
self=$POD_NAME.$SERVERS_DOMAIN

. "$settings/access.sh"
. "$settings/redis-group.sh"
require_service

# Whether another server has data. It would delete that if this one came back as its master.
others_hold_data() {
  for name in $first_servers; do
    [ "$name" != "$POD_NAME" ] || continue
    size=$(redis_cli -h "$name.$SERVERS_DOMAIN" -p "$REDIS_PORT" DBSIZE)
    case $size in '' | 0 | *[!0-9]*) ;; *) return 0 ;; esac
  done
  return 1
}

# When all pods start together, the Sentinels answer soon.
find_master() {
  give_up_after 10
  ask_sentinels
  while [ "$answered" -lt 2 ] && is_time; do
    # Everything else starts at the same time, and needs the processor more.
    sleep 1
    ask_sentinels
  done
  [ -n "$master" ] || master=${first_servers%% *}.$SERVERS_DOMAIN
}

# A master that restarts before the Sentinels notice would delete the data of its replicas. So it
# waits until they have made another master, unless no server has data.
leave_data_alone() {
  [ "$master" = "$self" ] && others_hold_data || return 0
  say "waiting for Sentinel to promote another master, because this server restarted empty"
  # Long enough for a second election after a split vote.
  give_up_after 15
  while [ "$master" = "$self" ] && is_time; do
    sleep 0.2
    ask_sentinels
  done
  [ -n "$master" ] || master=$self
}

# New connections get a renewed certificate. The others stay.
read_renewed_certificates() {
  while sleep 10; do
    [ "$certificate" -nt "$run/certificate-read" ] || continue
    touch "$run/certificate-found"
    said=$(redis_cli CONFIG SET tls-cert-file "$certificate" tls-key-file "$certificate_key")
    [ "$said" != OK ] || mv "$run/certificate-found" "$run/certificate-read"
  done
}

# Whether the Sentinels agree on another master than this server has. Sets `master` to theirs, and
# `is_settled` if this server is a master with replicas, or follows a master.
is_astray() {
  is_settled=
  # shellcheck disable=SC2046 # splits the reply into fields
  set -- $(redis_cli -p "$REDIS_PORT" ROLE)
  case ${1:-} in
    master)
      # It has replicas.
      [ $# -le 2 ] || is_settled=yes
      followed=$self
      ;;
    slave)
      followed=$2
      [ "$(redis_cli -h "$followed" -p "$REDIS_PORT" ROLE | head -n 1)" != master ] || is_settled=yes
      ;;
    *) return 1 ;;
  esac
  [ -z "$is_settled" ] || return 1
  ask_sentinels
  [ "$most" -ge 2 ] && [ "$master" != "$followed" ]
}

# Changes whenever this server is promoted, or synchronizes with another master.
replication_id() { redis_cli -p "$REDIS_PORT" INFO replication | grep '^master_replid:'; }

# Corrects this server's role where Sentinel does not:
# - Sentinel discovers a replica through the master, within 10 s, and misses it in a failover before then.
# - A Sentinel that last saw this server as a stray master can demote it just after its promotion.
# The second check lets a failover in progress finish. With another replication ID, it has found a new one.
rejoin_if_astray() {
  is_astray || return
  first_id=$(replication_id)
  sleep 5
  is_astray || return
  [ "$(replication_id)" = "$first_id" ] || return
  say "the master is $master, and Sentinel has not reconfigured this server"
  if [ "$master" = "$self" ]; then set -- NO ONE; else set -- "$master" "$REDIS_PORT"; fi
  redis_cli -p "$REDIS_PORT" REPLICAOF "$@" >/dev/null
}

# Reads repeated replies to INFO. A check takes TLS logins, so a settled server is checked again only
# when its state changes. If its master is demoted, the link breaks or the replication ID changes.
check_on_change() {
  state= settled=
  while read -r line; do
    case $line in
      role:* | master_host:* | master_link_status:* | connected_slaves:*) state=$state$line ;;
      master_replid:*)
        state=$state$line
        if [ "$state" != "$settled" ]; then
          rejoin_if_astray </dev/null
          case $is_settled:$state in :* | *link_status:down*) settled= ;; *) settled=$state ;; esac
        fi
        state=
        ;;
    esac
  done
}

watch_role() {
  while sleep 10; do
    redis_session -p "$REDIS_PORT" -r -1 -i 10 INFO replication | check_on_change
    # Sentinel disconnects all clients when it reconfigures a server.
    rejoin_if_astray
  done
}

if [ "$CACHE" = sentinel ]; then
  find_master
  leave_data_alone
else
  # The servers are independent.
  master=$self
fi
{
  cat "$settings/redis.conf"
  redis_access
  printf 'replica-announce-ip %s\nreplica-announce-port %s\n' "$self" "$REDIS_PORT"
  # Sentinel promotes the lowest number. Scaling down removes the highest ones, all at once.
  printf 'replica-priority %s\n' $((100 + ${POD_NAME##*-}))
  [ "$master" = "$self" ] || printf 'replicaof %s %s\n' "$master" "$REDIS_PORT"
  # While the layer is being changed, the remaining Sentinels would make this server a replica.
  [ "$CACHE" = sentinel ] || printf 'rename-command %s ""\n' SLAVEOF REPLICAOF
} >"$run/redis.conf" || exit 1
say "the master is $master"
touch "$run/certificate-read"
read_renewed_certificates &
if [ "$CACHE" = sentinel ]; then watch_role & fi
exec redis-server "$run/redis.conf"
