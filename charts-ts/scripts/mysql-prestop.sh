# Before a MySQL pod is stopped: a primary waits up to 20 s until the operator has made another
# one. It does not wait when no other member answers. A replica lets its readers finish.
. /etc/holdfast/mysql-client.sh

# It still is one while the operator moves its clients (offline_mode).
is_primary() { [ "$(query 'SELECT NOT @@GLOBAL.super_read_only' 2>/dev/null)" = 1 ]; }

another_answers() {
  pids=
  for member in $MEMBERS; do
    [ "$member" != "$POD_NAME" ] || continue
    ASK=$member.$MEMBERS_DOMAIN timeout 2 \
      sh -c '. /etc/holdfast/mysql-client.sh; query "SELECT 1"' >/dev/null 2>&1 &
    pids="$pids $!"
  done
  found=1
  for pid in $pids; do ! wait "$pid" || found=0; done
  return $found
}

# A switchover has usually begun by now, and makes the member read-only in its first step. The
# clients below and mysqld's shutdown would compete with the remaining steps, while writes wait.
sleep 1

if ! is_primary; then
  timeout 4 sh -c '. /etc/holdfast/mysql-client.sh; . /etc/holdfast/mysql-close-clients.sh
    drain_readers' >/dev/null 2>&1
  exit 0
fi
another_answers || exit 0
waited=0
while [ $waited -lt 100 ] && is_primary; do
  sleep 0.2
  waited=$((waited + 1))
done
exit 0
