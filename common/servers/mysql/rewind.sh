# Drops the unacknowledged commits of an old primary before mysqld starts, on this machine
# (rewind.ts) and in a pod (charts-ts/scripts/mysql.sh). See docs/internals/repair.md.
#
# It decides nothing: it describes the end of the last binary log to the operator, through a session
# on the primary, and cuts where the operator says (operator/mysql/rewind-messages.ts).
#
# The caller loads files.sh first, sets LC_ALL=C, and defines `peers` and `ask` as for damage.sh.

# Seconds to wait for a command: while all other members respond, while one does not, and while none
# does after the operator had mysqld killed. That is a partition, in which a start would not help.
command_wait_s=5 outage_wait_s=1 partition_wait_s=600
chunk_bytes=1048576
# An earlier server_uuid of this member, whose dropped GTIDs may be used again.
spare_uuid=$data/spare.uuid
# Whether the operator has proved that the dropped transactions never left this member.
is_reusable=

# rewind MEMBER: may be interrupted at any point. Whatever it returns, mysqld can start.
rewind() {
  if [ -e "$kill_request" ]; then was_requested=yes; else was_requested=; fi
  rm -f "$kill_request"
  binlog=$(last_binlog) old_uuid=$(server_uuid)
  awaits_recovery && wrote_last_transaction || return 0
  # Few at first, since each takes a process to describe, and mysqld starts only afterward.
  for most in 8 64 512 4096; do
    await_command "$1 $old_uuid $(last_transactions $most | describe $most)"
    [ "$command" = more ] || break
  done
  case $command in *+*)
    await_command "$1 $old_uuid $(echo "$command" | tr ,+ '\n ' | describe $((most + 1)))" ;;
  esac
  case $command in 'reusable '*) is_reusable=yes command=${command#* } ;; *) is_reusable= ;; esac
  case $command in '' | *[!0-9]*) return 0 ;; esac
  cut_at "$command" || say "could not be rewound, and may need a re-seed: check its disk"
}

# Only then are its last commits still prepared. Byte 21 has the flag that a clean close removes.
awaits_recovery() {
  [ -f "$binlog" ] && [ -n "$old_uuid" ] && [ "$(number_at 21 1)" = 1 ] &&
    [ "$(cat "$recovery_mark" 2>/dev/null)" != "$(binlog_state)" ] &&
    ! clone_is_complete && ! history_restarted "$old_uuid"
}

# Compares server IDs, so that a crashed replica starts at once.
wrote_last_transaction() {
  for most in 1 64; do
    for newest in $(last_transactions $most | sort -n -r); do
      is_event "$newest" || continue
      [ "$(number_at $((newest + 5)) 4)" = "$(number_at 9 4)" ]
      return
    done
  done
  # Only false matches, or none. The operator can examine more of them.
  [ -n "$(last_transactions 1)" ]
}

# is_event OFFSET: row data can resemble an event's header, but a real one has the event's end offset.
is_event() {
  event_bytes=$(number_at $(($1 + 9)) 4)
  [ "$(number_at $(($1 + 13)) 4)" = $((($1 + ${event_bytes:-0}) % 4294967296)) ]
}

# --- describing the log ---

# number_at OFFSET BYTES
number_at() { od -An -j "$1" -N "$2" -t "u$2" "$binlog" 2>/dev/null | tr -d ' \n'; }

# last_transactions COUNT: the offsets of what look like the last GTID events, by their type, server
# ID and length. The operator discards false matches, and notices a missed event.
last_transactions() {
  header=$(printf '[!*][\001-\011]\377\377\377[\100-\240]\377\377\377')
  from=$(($(size_of "$binlog") / chunk_bytes * chunk_bytes)) matches=0
  while [ "$from" -ge 0 ] && [ "$matches" -lt "$1" ]; do
    # Chunks overlap by one byte less than a match. A pattern cannot contain a zero byte.
    for match in $(tail -c +$((from + 1)) "$binlog" 2>/dev/null | head -c $((chunk_bytes + 8)) |
      tr '\000\377' '\377\376' | grep -a -b -o "$header" | cut -d : -f 1 | tail -n "$1"); do
      echo $((from + match - 4))
      matches=$((matches + 1))
    done
    from=$((from - chunk_bytes))
  done | sort -n | tail -n "$1"
}

# describe MOST: reads lines of "OFFSET [BYTES]", and prints "SIZE MOST OFFSET:HEX,OFFSET:HEX,…"
describe() {
  printf '%s %s ' "$(size_of "$binlog")" "$1"
  while read -r offset length; do
    printf '%s:' "$offset"
    od -An -v -j "$offset" -N "${length:-1024}" -t x1 "$binlog"
    printf ,
  done | tr -d ' \n'
}

# --- asking the operator ---

# request_statements ID REQUEST: on a primary they wait up to a second for the command. Without one
# they print "none", or "lagging" on a fenced member whose replication lag exceeds command_wait_s.
request_statements() {
  response="(SELECT SUBSTRING(variable_value, LOCATE(' ', variable_value) + 1)
    FROM performance_schema.user_variables_by_thread
    WHERE thread_id = PS_THREAD_ID(IS_USED_LOCK('holdfast.operator'))
      AND variable_name = 'holdfast_rewind_order' AND variable_value LIKE '$1 %')"
  is_lagging="@@super_read_only AND EXISTS (SELECT 1
    FROM performance_schema.replication_connection_status c
      JOIN performance_schema.replication_applier_status_by_worker USING (channel_name)
    WHERE channel_name = '' AND c.service_state = 'OFF'
      AND UNIX_TIMESTAMP(applying_transaction_immediate_commit_timestamp)
        BETWEEN 1 AND UNIX_TIMESTAMP() - $command_wait_s)"
  echo "SET time_zone = '+00:00', long_query_time = 3600, @holdfast_rewind_request = '$1 $2';"
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    echo "DO IF(@@read_only OR $response IS NOT NULL, 0, SLEEP(0.1));"
  done
  echo "SELECT IFNULL($response, IF($is_lagging, 'lagging', 'none'));"
}

# await_command REQUEST: sets `command` to "OFFSET", "reusable OFFSET", a word, or "OFFSET+BYTES,…" to
# describe next. It is empty if no command comes in time.
await_command() {
  statements=$(request_statements "$(new_uuid)" "$1")
  asked_at=$(date +%s)
  since=$asked_at
  while :; do
    patience=$command_wait_s is_alone=yes all_lag=yes
    for peer in $peers; do
      command=$(ask "$peer" "$statements" 2>/dev/null)
      case $command in
        '') [ -n "$was_requested" ] || patience=$outage_wait_s ;;
        none | lagging) is_alone= ;;
        *) return 0 ;;
      esac
      [ "$command" = lagging ] || all_lag=
    done
    # Only a primary gives commands, and the election waits for a backlog that this member has applied.
    [ -z "$all_lag" ] || break
    now=$(date +%s)
    if [ -n "$was_requested" ] && [ -n "$is_alone" ]; then
      [ $((now - asked_at)) -gt $partition_wait_s ] || since=$now
    fi
    [ $((now - since)) -le $patience ] || break
    sleep 0.2
  done
  command=
}

# --- cutting ---

# Each step is durable before the next begins.
cut_at() {
  saved=$kept/rewound-$old_uuid/${binlog##*/}
  save_tail "$1" || { rm -f "$saved"; return 1; }
  successor=$(next_uuid)
  # prepare_start links the live logs again under the next server_uuid.
  rm -rf "${kept:?}/$old_uuid" "$spare_uuid" &&
    write_identity "$successor" &&
    dd if=/dev/null of="$binlog" bs=1 seek="$1" 2>/dev/null && sync "$binlog" || return 1
  # It needs no sync: without it, the next rewind takes a new UUID.
  [ -z "$is_reusable" ] || echo "$old_uuid" >"$spare_uuid"
  say "was rewound: its unacknowledged transactions are saved for one week in $saved"
}

# A copy, since a hard link would be cut too. With the log's first event, mysqlbinlog can read it.
save_tail() {
  mkdir -p "${saved%/*}" &&
    { head -c $((4 + $(number_at 13 4))) "$binlog" && tail -c +$(($1 + 1)) "$binlog"; } >"$saved" &&
    sync "$saved" "${saved%/*}" "$kept" "$volume"
}

# Prints the spare UUID, or else a new one. Only seven digits change: see common/mysql/lineage.ts.
# CLONE leaves the file, so a spare UUID with other digits belongs to data that was replaced.
next_uuid() {
  prefix=${old_uuid%%-*}- suffix=$(echo "$old_uuid" | cut -c 18-)
  grep -a -x -E "${prefix}[0-9a-f]{4}-[0-9a-f]{3}$suffix" "$spare_uuid" 2>/dev/null |
    grep -v -x -m 1 "$old_uuid" || echo "$prefix$(new_uuid | cut -c 20-27)$suffix"
}
