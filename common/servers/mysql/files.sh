# What is done with the files of a MySQL member between two runs of mysqld, on this machine
# (start.ts) and in a pod (charts-ts/scripts/mysql.sh).
#
# The caller sets `volume`, the member's folder, and a function `say` for events. The folder has:
#   data/             mysqld's own files
#   binlogs-kept/ID/  hard links of the binlogs that this member wrote with the server_uuid ID
#   binlogs-kept/rewound-ID/  what a rewind has cut from them: see rewind.sh
#   data-damaged-TIME/  data that was set aside: see damage.sh
#   upgrade           "FROM TO": the series from and to which `holdfast upgrade-mysql` upgrades
#   reserve-*         space for a full volume: see reserve.sh
#   partial/          data that is being made, or is to be deleted
data=$volume/data
kept=$volume/binlogs-kept
week_s=604800
kill_request=$data/kill.requested
recovery_mark=$data/recovery.begun

# --- before a member without data is initialised ---

# Moves data away that an interrupted CLONE left. It may name transactions whose rows are gone, or
# lack binlogs, so that mysqld never starts again.
# It is not kept, since the next clone might not fit beside it. Whoever initializes next deletes it.
put_broken_data_aside() {
  first_start_was_interrupted || clone_was_interrupted || return 0
  say "a CLONE was interrupted; discarding the incomplete data"
  keep_binlogs "$(server_uuid)" && rm -rf "$volume/partial" && mv "$data" "$volume/partial"
}

# Files of CLONE itself. #status_error is there from before the old data is removed until the
# statement ends; #status_fix from its success until mysqld starts with the new data. For a moment
# both exist, and mysqld rolls such a clone back.
clone_is_complete() { [ -e "$data/#clone/#status_fix" ]; }
clone_was_interrupted() { [ -e "$data/#clone/#status_error" ]; }

# --- before each start of mysqld ---

# incompatible_version VERSION: prints the MySQL version of the data if it is of another release
# series. MySQL would upgrade older data irreversibly, and does not start on newer data.
incompatible_version() {
  found=$(data_version)
  [ -z "$found" ] || [ "$(series_of "$found")" = "$(series_of "$1")" ] ||
    may_upgrade "$found" "$1" || echo "$found"
}

may_upgrade() { [ "$(cat "$volume/upgrade" 2>/dev/null)" = "$(series_of "$1") $(series_of "$2")" ]; }

series_of() { echo "$1" | cut -d . -f 1,2; }

# A pod records the series on its volume; mysqld records each version that ran on the data. Prints
# nothing if both records are missing or corrupt: mysqld then recreates its own.
data_version() {
  [ -e "$data" ] || return 0
  grep -a -m 1 -x -E '[0-9]+\.[0-9]+' "$volume/series" 2>/dev/null ||
    grep -a -o -E '"version": *"[0-9]+\.[0-9]+\.[0-9]+' "$data/mysql_upgrade_history" 2>/dev/null |
    tail -n 1 | cut -d '"' -f 4
}

# prepare_start FILE: FILE gets a statement for mysqld. Sets `more`, mysqld's additional arguments.
prepare_start() {
  more=
  if clone_is_complete; then is_first=yes; else is_first=; fi
  renew_identity && keep_binlogs "$(server_uuid)" || return 1
  if [ -n "$is_first" ]; then
    rm -rf "$data/corrupt"
    more=$(first_start "$1") || return 1
  fi
  rm -f "$kill_request"
  # Crash recovery may commit part of this log, so it is not cut after this start.
  { binlog_state >"$recovery_mark" && sync "$recovery_mark"; } 2>/dev/null
  restore_relay_index && shield_relay_log && reserve_relay_number || return 1
  # A killed mysqld leaves unsynced relay logs. At its start, it durably records their GTIDs as
  # received, and would not request them again after a power loss.
  for log in "$data"/relay.[0-9]*; do [ ! -e "$log" ] || sync "$log" || return 1; done
  # first-start.pid must be on the disk, or gone from it, also after a power cut.
  sync "$data"
}

# A purge renames the new relay log index into place before it syncs it. A power loss can thus leave
# it empty, and mysqld would ignore relay logs with acknowledged transactions. If this lists a file
# that was about to be purged, the applier skips its transactions by their GTIDs.
restore_relay_index() {
  index=$data/relay.index
  # mysqld completes an interrupted rename by itself.
  [ -e "$index" ] || index=$data/relay.index_crash_safe
  [ -e "$index" ] || return 0
  grep -a -q relay "$index"
  # Any status but 1 means that it lists a file, or is unreadable.
  [ $? -eq 1 ] || return 0
  logs=$(for log in "$data"/relay.[0-9]*; do [ ! -s "$log" ] || echo "./${log##*/}"; done)
  [ -n "$logs" ] || return 0
  say "has an empty relay log index, which is rebuilt from the files"
  echo "$logs" | sort -t . -k 3 -n >"$data/relay.index.new" && sync "$data/relay.index.new" &&
    mv "$data/relay.index.new" "$data/relay.index"
}

# At its start, mysqld checks the newest relay log that has a transaction or a rotate event of the
# source. 9.7.4 takes a reused XA ID for corruption, and would truncate acknowledged transactions.
# So a newer log with only a rotate event is added, which mysqld checks instead.
shield_relay_log() {
  index=$data/relay.index
  [ -e "$index" ] || index=$data/relay.index_crash_safe
  # A log of up to 1 KiB may have only headers, and the newest larger one no whole transaction.
  left=2
  numbers=$(grep -a -o '[0-9][0-9]*$' "$index" 2>/dev/null | sort -n -r)
  for number in $numbers; do
    log=$data/relay.$number
    [ -f "$log" ] || continue
    if reuses_xa_id "$log"; then
      say "keeps mysqld from truncating relay.$number, in which an XA ID is reused"
      add_rotate_log "$log"
      return $?
    fi
    [ "$(size_of "$log")" -le 1024 ] || left=$((left - 1))
    [ $left -gt 0 ] || return 0
  done
}

# Ignores the format ID, whose digits cannot be told from the checksum that follows them.
reuses_xa_id() {
  LC_ALL=C grep -a -o -E "XA (COMMIT|ROLLBACK) X'[0-9a-f]*',X'[0-9a-f]*'" "$1" |
    cut -d ' ' -f 3 | sort | uniq -d | grep -q .
}

# add_rotate_log LOG: appends a relay log to `index`. It has the format description of LOG, and the
# rotate event with which a source begins a connection.
add_rotate_log() {
  newest=$(tail -n 1 "$index" | grep -a -o '[1-9][0-9]*$') || return 1
  added=$(printf 'relay.%06d' $((newest + 1)))
  {
    head -c $((4 + $(od -An -j 13 -N 4 -t u4 "$1"))) "$1" &&
      # The header: time 0, type 4, server ID 2^32 - 1, 44 bytes, position 0, the flag "artificial".
      printf '\000\000\000\000\004\377\377\377\377\054\000\000\000\000\000\000\000\040\000' &&
      # A position and a file, which GTID auto-positioning ignores, and the event's CRC-32.
      printf '\004\000\000\000\000\000\000\000binlog.000001\351\155\123\127'
  } >"$data/$added" && { cat "$index" && echo "./$added"; } >"$index.new" &&
    sync "$data/$added" "$index.new" "$data" && mv "$index.new" "$index"
}

# The applier's checkpoint can name the newest relay log, although a power loss has dropped all its
# transactions. At its start, mysqld deletes trailing logs without transactions, and replication
# fails unless the log that it then creates has that name. It takes the highest number in the
# directory plus one, so an empty file with extra leading zeros holds the preceding number.
reserve_relay_number() {
  number=$(tail -n 1 "$data/relay.index" 2>/dev/null | grep -a -o '[1-9][0-9]*$') || return 0
  for reserved in "$data"/relay.000000[0-9]*; do
    [ -e "$reserved" ] || continue
    # An interrupted start may have deleted the trailing logs already.
    [ "${reserved##*.000000}" -lt $((number - 1)) ] || return 0
    rm -f "$reserved"
  done
  touch "$data/relay.000000$((number - 1))"
}

last_binlog() {
  listed=$(tail -n 1 "$data/binlog.index" 2>/dev/null)
  echo "$data/${listed##*/}"
}

size_of() { links_changed_size "$1" | cut -d ' ' -f 3; }

binlog_state() { echo "$(server_uuid) $(basename "$(last_binlog)") $(size_of "$(last_binlog)")"; }

# Until the first start after a CLONE has ended normally, mysqld may fail to start for ever. So
# nobody can reach the member in that start, and it ends by itself, with the exit code that asks
# for a restart. mysqld deletes its pid file last. Where the file is left, the start was
# interrupted, and the data is only a copy: the member has acknowledged nothing since.
first_start_was_interrupted() { [ -e "$data/first-start.pid" ]; }

# CLONE leaves the relay logs of the old data. mysqld would say that it has received what is in
# them. In this start it begins new ones, which it refuses with replicate_same_server_id.
# It also leaves the doublewrite files. A later crash recovery would copy their pages into the new
# tablespaces wherever those have not been written yet, and skip the redo records with lower LSNs.
first_start() {
  rm -f "$data"/\#ib_*dblwr || return 1
  rm -f "$data"/relay.[0-9]* "$data/relay.index" "$data"/relay-*.[0-9]* "$data"/relay-*.index
  echo 'RESTART;' >"$1" && : >"$data/first-start.pid" || return 1
  printf '%s\n' --skip-networking "--init-file=$1" "--pid-file=$data/first-start.pid" \
    --replicate-same-server-id=OFF
}

# Prints nothing where auto.cnf is missing or damaged: the member then gets a new one.
server_uuid() {
  grep -a -m 1 -E '^server-uuid=[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$' \
    "$data/auto.cnf" 2>/dev/null | cut -d = -f 2
}

# CLONE keeps the server_uuid. A member that is promoted with it would use the GTIDs of its deleted
# transactions again. A new one is always safe: a member is known by its name. It is synced, since a
# member that loses it in a power cut counts as wiped, and the cluster stops when all do.
renew_identity() {
  # An unreadable file is not a missing one.
  [ ! -f "$data/auto.cnf" ] || cat "$data/auto.cnf" >/dev/null || return 1
  uuid=$(server_uuid)
  [ -z "$uuid" ] || clone_is_complete || history_restarted "$uuid" || return 0
  [ -z "$uuid" ] || say "has a new data directory, so it gets a new server_uuid"
  write_identity "$(new_uuid)"
}

write_identity() {
  [ ${#1} -eq 36 ] && printf '[auto]\nserver-uuid=%s\n' "$1" >"$data/auto.cnf.new" &&
    sync "$data/auto.cnf.new" && mv "$data/auto.cnf.new" "$data/auto.cnf" && sync "$data"
}

# The second one is for macOS.
new_uuid() { cat /proc/sys/kernel/random/uuid 2>/dev/null || uuidgen | tr A-F a-f; }

# A CLONE that failed while mysqld went on leaves no file. But it has deleted the binlogs, so
# others have their names, or the numbers are lower.
history_restarted() {
  [ -d "$kept/$1" ] || return 1
  for name in $(binlogs_in "$kept/$1"); do
    [ ! -e "$data/$name" ] || [ "$data/$name" -ef "$kept/$1/$name" ] || return 0
  done
  [ "$(last_number "$kept/$1")" -gt "$(last_number "$data")" ]
}

binlogs_in() {
  for file in "$1"/binlog.[0-9]*; do
    [ -e "$file" ] && echo "${file##*/}"
  done
}

last_number() {
  last=0
  for file in "$1"/purged.[0-9]*; do [ ! -e "$file" ] || last=${file##*.}; done
  for name in $(binlogs_in "$1"); do last=${name#binlog.}; done
  echo "$last"
}

# Hard-links the binlogs, so that the transactions of a member can still be read when its data was
# replaced. mysqld does not run now, so the last binlog is complete, too.
keep_binlogs() {
  history=$kept/${1:-unknown}
  mkdir -p "$history" || return 1
  # There can be thousands, and a process for each would delay the start by many seconds.
  unlinked=$(for name in $(binlogs_in "$data"); do [ -e "$history/$name" ] || echo "$name"; done)
  # shellcheck disable=SC2086 # splits the list into names
  [ -z "$unlinked" ] || (cd "$data" && ln $unlinked "$history/") || return 1
  drop_old_binlogs
}

# Deletes the links of binlogs that mysqld has purged, so that a purge frees disk space. A purge
# shortens binlog.index before it deletes files; CLONE and RESET BINARY LOGS begin a new history.
# May run while mysqld does.
drop_purged_binlogs() {
  oldest=$(head -n 1 "$data/binlog.index" 2>/dev/null)
  case ${oldest##*.} in '' | *[!0-9]*) return 0 ;; esac
  current=$(server_uuid)
  if [ -z "$current" ] || history_restarted "$current"; then return 0; fi
  purged=$(for log in $(binlogs_in "$kept/$current"); do
    [ "${log#binlog.}" -ge "${oldest##*.}" ] || echo "$log"
  done)
  [ -n "$purged" ] || return 0
  # An empty file keeps the last number for history_restarted.
  # shellcheck disable=SC2086 # splits the list into names
  (cd "$kept/$current" && rm -f $purged purged.* && touch "purged.${purged##*.}")
}

# Deletes other links a week after mysqld has deleted the binlog. That was the last change of the
# inode.
drop_old_binlogs() {
  drop_purged_binlogs
  now=$(date +%s)
  files=0 bytes=0
  for history in "$kept"/*; do
    expired=
    # Only files with a single link, as "CHANGED:SIZE:NAME".
    for file in $({ cd "$history" && links_changed_size binlog.*; } 2>/dev/null |
      grep '^1 ' | cut -d ' ' -f 2- | tr ' ' :); do
      if [ $((now - ${file%%:*})) -gt $week_s ]; then expired="$expired ${file##*:}"; continue; fi
      file=${file#*:}
      files=$((files + 1)) bytes=$((bytes + ${file%%:*}))
    done
    # shellcheck disable=SC2086 # splits the list into names
    [ -z "$expired" ] || (cd "$history" && rm -f $expired)
    [ "$history" = "$kept/$(server_uuid)" ] || rm -f "$history"/purged.*
    rmdir "$history" 2>/dev/null
  done
  [ $files -eq 0 ] || say "retains binary logs from before a rewind or re-seed for one week (files: $files, bytes: $bytes)"
}

# The second one is for macOS.
links_changed_size() { stat -c '%h %Z %s %n' "$@" 2>/dev/null || stat -f '%l %c %z %N' "$@"; }

# --- the MySQL options of a restored backup (see data/backup/restore/restored-options.ts) ---

# CLONE copies only tables, and mysqld needs the options before it can run a query. So they are read
# from the file of their table, whose only row never changes.
restored_lines() {
  table_file=$data/holdfast_operator/restored_options.ibd
  [ ! -e "$table_file" ] || LC_ALL=C grep -a "^holdfast-$1 " "$table_file" | cut -d ' ' -f 2-
}

# restored_options OPTIONS: prints the lines of my.cnf that precede OPTIONS, those of mysql.config.
restored_options() {
  # mysqld does not start with a collation of another character set.
  if sets_option "$1" 'character_set_server|collation_server'; then
    restored_lines option | LC_ALL=C grep -a -v -E '^loose_(character_set|collation)_server ' || true
  else
    restored_lines option
  fi
}

# sets_option OPTIONS NAMES: whether a line sets an option that matches the regular expression.
sets_option() { printf '%s\n' "$1" | grep -q -E "^(loose_)?($2) "; }

# restored_zone OPTIONS: prints the statements for a named time zone, unless OPTIONS have an offset.
restored_zone() { sets_option "$1" default_time_zone || restored_lines zone; }

# --- in a pod: lower_case_table_names (see name-case.ts) ---

lower_case_mark='lower-case-table-names'

# choose_name_case OPTIONS: sets `name_case` to the value of the data, or else of another member, or
# else of OPTIONS, the lines of mysql.config. Uses `peers` and `ask`, as damage.sh does.
choose_name_case() {
  wanted_case=$(printf '%s\n' "$1" | grep -x 'lower_case_table_names = "[01]"' | cut -d '"' -f 2)
  name_case=$(existing_name_case)
  name_case=${name_case:-${wanted_case:-0}}
  # Once it is set, it must stay: a wiped member that reaches no other one has nothing else to go by.
  # Restored data does without. Its members are always cloned, which fails with the wrong value.
  [ ! -e "$volume/$lower_case_mark" ] || wanted_case=${wanted_case:-0}
  if [ "${wanted_case:-$name_case}" != "$name_case" ]; then
    say "refused: lower_case_table_names cannot change, and the data was initialized with" \
      "$name_case. Set mysql.config.lower_case_table_names to $name_case."
    return 1
  fi
  [ "$wanted_case" != 1 ] || touch "$volume/$lower_case_mark"
}

existing_name_case() {
  if [ -e "$data/$lower_case_mark" ]; then
    echo 1
  elif [ -e "$data" ]; then
    echo 0
  else
    for peer in $peers; do
      ! ask "$peer" 'SELECT @@lower_case_table_names' 2>/dev/null | grep -x '[01]' || break
    done
  fi
}

# mark_name_case DIR: records the chosen value in a new data directory.
mark_name_case() { [ "$name_case" = 0 ] || touch "$1/$lower_case_mark"; }

# --- in a pod, before anything else ---

# When a pod is deleted by force, the next one may start while its mysqld still uses the volume. So
# each pod holds a named pipe open, and mysqld inherits it. The kernel closes the pipe when the
# last of them ends, in whatever way. Opening it for writing fails then.
hold_pipe() {
  mkdir -p "$volume/alive" || return 1
  own=$volume/alive/$POD_UID
  rm -f "$own" "$own.new"
  mkfifo "$own.new" && exec 9<>"$own.new" && mv "$own.new" "$own"
}

has_reader() { dd if=/dev/null of="$1" oflag=nonblock conv=notrunc,nocreat 2>/dev/null; }

# Uses the function `pause SECONDS` of the caller.
wait_for_others() {
  told=
  for pipe in "$volume"/alive/*; do
    case $pipe in "$own" | *.new) continue ;; esac
    while has_reader "$pipe"; do
      [ -n "$told" ] || say "waiting: an earlier pod still uses this volume"
      told=yes
      pause 0.1
    done
    rm -f "$pipe"
  done
}
