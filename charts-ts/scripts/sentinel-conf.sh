# Prints the first settings of a Sentinel. They name the peers of the default counts. It discovers
# others through the master, and the operator then corrects its quorum and its peers.

# The same as sentinelId in common/servers/redis/settings.ts.
sentinel_id() {
  digest=$(printf 'holdfast %s' "$1" | sha1sum)
  echo "${digest%% *}"
}

# sentinel_conf MASTER; the other functions and the lists are in access.sh.
sentinel_conf() {
  echo "sentinel myid $(sentinel_id "$POD_NAME")"
  echo "sentinel announce-ip $POD_NAME.$SERVERS_DOMAIN"
  echo "sentinel monitor $MASTER_NAME $1 $REDIS_PORT 2"
  # Sentinels that start with different masters agree only if their epochs differ too.
  pod=${1%%.*}
  echo "sentinel config-epoch $MASTER_NAME ${pod##*-}"
  sentinel_timeouts
  for name in $first_servers; do
    # The master would be told to replicate itself.
    [ "$name" = "$pod" ] ||
      echo "sentinel known-replica $MASTER_NAME $name.$SERVERS_DOMAIN $REDIS_PORT"
  done
  for name in $first_sentinels; do
    [ "$name" = "$POD_NAME" ] ||
      echo "sentinel known-sentinel $MASTER_NAME $name.$SERVERS_DOMAIN $SENTINEL_PORT $(sentinel_id "$name")"
  done
  sentinel_access
}
