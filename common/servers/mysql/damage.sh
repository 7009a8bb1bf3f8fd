# Decides what happens to a member whose mysqld fails, on this machine (repair.ts) and in a pod
# (charts-ts/scripts/mysql.sh). See docs/guides/repair.md#damaged-members.
#
# The caller loads files.sh first, and defines:
#   peers               the other members, separated by blanks
#   shell_prefix        what makes a command run where the volume is
#   output              prints what mysqld, or its preparation, wrote in the latest run
#   ask PEER SQL        runs a query on another member; SQL can be too long for a program's argument
#   make_empty DIR      makes an empty data directory
#   mysqld_with ARGS…   runs mysqld with this member's settings until it ends

# Failures in a row before an unspecific error counts as damage.
failures_needed=3
# Set-aside copies are never deleted, so their number is limited.
most_copies=3
spare_kib=262144
request=$volume/set-aside

# InnoDB finds a corrupt page only when it reads it, so the error is remembered in $data/corrupt.
corrupt_page='011904|011906'
# mysqld runs despite these: an invalid or missing tablespace (12131, 12351), a lost redo log
# (11971). Unusable relay logs are left to the operator, which sees the applier's error.
known_damage="$corrupt_page|012131|012351|011971"

# logged IDS: the first error with one of these ids. Anchored, since errors quote users' data.
logged() { output | grep -a -m 1 -E "^[^ ]+ [0-9]+ \[(ERROR|Warning)\] \[MY-($1)\]" | readable; }
# Leaves out the lines that quote users' data: the applier's errors, page dumps, a crashing query.
mentions() {
  output | grep -a -v -E '\] \[Repl\] Replica SQL|^ len [0-9]+; hex|^Query \(' |
    grep -a -i -E "$1" >/dev/null
}
# shellcheck disable=SC2143
has_started() { [ -n "$(output | grep -a -m 1 -F '[System] [MY-010931]')" ]; }

# One line, without timestamps and control characters.
readable() {
  cut -c 1-330 | tr -c ' -~\n' '?' | while IFS= read -r line || [ -n "$line" ]; do
    case $line in *' [MY-'*) line="[${line#* \[}" ;; esac
    printf '%s ' "$line"
  done
}

last_error() {
  errors=$(output | grep -a -E ' \[ERROR\] |mysqld got signal' | tail -n 6 | head -n 3 | readable)
  [ -n "$errors" ] ||
    errors=$(output | grep -a -v -E '^$| \[(System|Warning)\] ' | tail -n 1 | readable)
  printf '%s' "${errors:-It logged no error. }"
}

# Prints the remedy for a cause that is not in the data. An empty directory would hide some of
# them, since it needs less memory, fewer files and no upgrade.
outside_cause() {
  if mentions 'no space left|disk is full|disk quota|error number 28\b|enough free space'; then
    echo 'Free space on its disk, or enlarge the volume.'
  elif mentions 'out of memory|cannot allocate memory|bad_alloc|failed to allocate|mmap\(.*failed'
  then
    echo 'Give it more memory, or a smaller buffer pool.'
  elif mentions 'address already in use|unable to lock |another process with pid'; then
    echo 'Stop the other process that uses its port or its files.'
  elif mentions 'too many open files'; then
    echo 'Raise its limit on open files.'
  elif mentions 'holds data of MySQL|server (up|down)grade|cannot (up|down)grade|newer version of'
  then
    echo 'Run the MySQL version that wrote the data.'
  elif mentions 'lower_case_table_names cannot change'; then
    echo 'For another value, import a dump into a new installation.'
  elif mentions 'read-only file system|semaphore wait has lasted'; then
    echo 'Check its disk.'
  fi
}

# The control experiment: with the same settings, ports and disk, mysqld starts on empty data.
starts_empty() {
  trial=$volume/partial
  rm -rf "$trial" && make_empty "$trial" && echo 'SHUTDOWN;' >"$trial/stop.sql" &&
    mysqld_with "--datadir=$trial" "--init-file=$trial/stop.sql"
  result=$?
  rm -rf "$trial"
  return $result
} >/dev/null 2>&1

# Whether every acknowledged write is on two other members: one is an open primary, and the rest
# are its replicas and have all that it has. A replica follows no primary of an earlier epoch.
others_have_everything() {
  for primary in $peers; do
    found=$(ask "$primary" "SELECT CONCAT(@@server_uuid, ' ', REPLACE(@@gtid_executed, '\n', ''))
      FROM DUAL WHERE NOT @@offline_mode AND NOT @@read_only AND @@rpl_semi_sync_source_enabled")
    [ -z "$found" ] || break
  done
  [ -n "$found" ] || return 1
  for peer in $peers; do
    [ "$peer" = "$primary" ] || [ "$(ask "$peer" "SELECT 1
      FROM performance_schema.replication_connection_status c
        JOIN performance_schema.replication_applier_status a USING (channel_name)
      WHERE channel_name = '' AND c.service_state = 'ON' AND a.service_state = 'ON'
        AND c.source_uuid = '${found%% *}' AND NOT @@offline_mode
        AND GTID_SUBSET('${found#* }', CONCAT(@@gtid_executed, ',', c.received_transaction_set))
    ")" = 1 ] || return 1
    applies_soon "$peer" "${found#* }" || return 1
  done
} 2>/dev/null

# applies_soon PEER GTIDS: waits up to 15 s. Received transactions may not be on disk, but applied
# ones are.
applies_soon() {
  for _ in 1 2 3 4 5; do
    [ "$(ask "$1" "SELECT WAIT_FOR_EXECUTED_GTID_SET('$2', 3)")" != 0 ] || return 0
  done
  return 1
}

# A re-seed needs as much as the old data without its binary and relay logs.
has_room() {
  all=$(du -sk "$data" | cut -f 1)
  logs=$(du -kc /dev/null "$data"/binlog.[0-9]* "$data"/relay.[0-9]* | tail -n 1 | cut -f 1)
  free=$(df -Pk "$volume" | tail -n 1 | tr -s ' ' | cut -d ' ' -f 4)
  [ "$free" -gt $((${all:-0} - logs + spare_kib)) ]
} 2>/dev/null

# command_for PROGRAM PATH: a command that an administrator can paste.
command_for() {
  rest=$2 path=
  case $rest in *[!A-Za-z0-9_./-]*)
    while [ "${rest#*\'}" != "$rest" ]; do path="$path${rest%%\'*}'\\''" rest=${rest#*\'}; done
    rest="'$path$rest'" ;;
  esac
  printf '%s' "$shell_prefix$1 $rest"
}

# Prints why damaged data must stay in place for now, with the remedy.
obstacle() {
  set -- "$volume"/data-damaged-*
  if [ $# -ge $most_copies ]; then
    printf '%s' "It already has $# set-aside copies, so its disk may be failing. To allow another" \
      " re-seed, delete one: $(command_for 'rm -r' "$1")"
  elif ! others_have_everything; then
    printf '%s' "Its data may hold the last copy of a write. It is re-seeded once the other" \
      " members are a primary and its replica. To set the data aside now:" \
      " $(command_for touch "$request")"
  elif ! has_room; then
    printf '%s' "Its disk has no room for a re-seed beside the damaged data. Free space or" \
      " enlarge the volume. To set the data aside anyway: $(command_for touch "$request")"
  fi
}

# The two reviews set `problem`, a text for administrators or nothing, and `repair`, which is `yes`
# when the data is to be set aside. They expect `problem` as the previous review left it.
begin_review() {
  repair=
  # A request counts only as the response to a problem. An old one could discard a last copy.
  if [ -z "$problem" ]; then rm -f "$request"; elif [ -e "$request" ]; then repair=yes; fi
  page=$(logged "$corrupt_page")
  [ -z "$page" ] || { printf '%s' "$page" >"$data/corrupt"; } 2>/dev/null
  damage=$(logged "$known_damage")
  [ -n "$damage" ] || damage=$(cat "$data/corrupt" 2>/dev/null)
}

plan_repair() {
  blocked=$(obstacle)
  problem="has damaged data: $1${blocked:-It is being re-seeded.}"
  [ -n "$blocked" ] || repair=yes
}

# Saves repeating the control experiment while its result would change nothing.
is_still_blocked() {
  [ "${problem#has damaged data}" != "$problem" ] && blocked=$(obstacle) && [ -n "$blocked" ]
}

# While mysqld runs. To repair, the caller kills it: the decision is made again when it has ended.
review_running() {
  begin_review
  [ -z "$damage" ] || outside=$(outside_cause)
  if clone_was_interrupted || clone_is_complete; then
    # The operator is replacing the data already.
    problem= repair=
  elif [ -n "$damage" ] && [ -n "$outside" ]; then
    problem="cannot read its data: $damage$outside"
  elif [ -n "$damage" ]; then
    plan_repair "$damage"
  elif has_started; then
    problem= repair=
  fi
}

# review_failure FAILURES CODE: after mysqld or its preparation has failed so often in a row.
review_failure() {
  begin_review
  # Where mysqld owns the files, this is the whole repair.
  ! mentions 'permission denied|error number 13\b|EACCES|must be writable' ||
    chmod -R u+rwX "$data" 2>/dev/null
  # The diagnosis starts dozens of processes, which would delay the restart after a single crash.
  [ -n "$repair$damage" ] || [ "$1" -ge $failures_needed ] || return 0
  outside=$(outside_cause)
  # With cgroup v2, the OOM killer ends this script too. The status then takes the cause from the pod.
  [ "$2" -ne 137 ] || [ -n "$damage$outside" ] ||
    outside='It was killed with SIGKILL, by another process or for lack of memory.'
  if [ -n "$repair" ]; then
    :
  elif [ -n "$damage" ] && [ -z "$outside" ]; then
    plan_repair "$damage"
  elif [ "$1" -lt $failures_needed ]; then
    return 0
  elif [ -n "$outside" ]; then
    if has_started; then problem='keeps crashing'; else problem='fails to start'; fi
    problem="$problem: $(last_error)$outside"
  elif has_started && [ -z "$(logged 013183)" ]; then
    # 13183 is an assertion in InnoDB. Any other crash may come from a query.
    problem="keeps crashing: $(last_error)If the cause is in its data, have it re-seeded:"
    problem="$problem $(command_for touch "$request")"
  elif is_still_blocked; then
    problem="has damaged data: $(last_error)$blocked"
  elif [ -e "$data" ] && { has_started || starts_empty; }; then
    plan_repair "$(last_error)"
  else
    problem="fails to start: $(last_error)It does not start with empty data either: correct its"
    problem="$problem settings or its environment."
  fi
  [ -z "$repair" ] || set_aside
}

# Within one directory, since moving to another one needs write permission for the data.
set_aside() {
  copy=$volume/data-damaged-$(date -u +%Y%m%dT%H%M%SZ)
  repair=
  if [ ! -e "$copy" ] && mv "$data" "$copy"; then
    sync "$volume"
    rm -f "$request"
    say "${problem%%It is being re-seeded.}"
    say "has its data set aside in $copy, and starts empty to be re-seeded"
    problem= repair='done'
  else
    problem="has damaged data that cannot be moved: check the owner and permissions of $volume."
  fi
}
