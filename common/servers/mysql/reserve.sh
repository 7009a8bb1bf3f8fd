# The reserve of a MySQL member's volume, on this machine (reserve.ts) and in a pod
# (charts-ts/scripts/mysql.sh). See docs/guides/repair.md#disk-space.
#
# On a full volume mysqld can neither purge binary logs nor start. Two files hold space for that:
#   reserve-running  is deleted when the volume is full, and the operator is ready to purge
#   reserve-start    is deleted only for a start, since a running mysqld may use up the first
#
# The caller loads files.sh first.

# A volume with less free space is full, KiB. InnoDB extends a large table by 4 MiB at once.
full_kib=4096

# Sets free_kib, and part_kib, the size of each file.
measure_volume() {
  # shellcheck disable=SC2046 # splits the output into fields
  set -- $(df -P -k "$volume" 2>/dev/null)
  # The header has seven words, and the name of a file system may have several.
  while [ $# -ge 4 ]; do
    case $1$2$3 in *[!0-9]*) shift ;; *) break ;; esac
  done
  [ $# -ge 4 ] || return 1
  free_kib=$3 part_kib=$(($1 / 32))
  [ $part_kib -le 32768 ] || part_kib=32768
}

release_part() {
  [ -e "$volume/reserve-$1" ] || return 0
  rm -f "$volume/reserve-$1" && say "has a full volume, so it has deleted the file reserve-$1"
  # btrfs reports the space only after its next commit.
  sync -f "$volume" 2>/dev/null || :
}

# Random bytes, since a file system may compress. A restored part leaves twice its size free, so
# that it is not released again at once.
restore_part() {
  [ ! -e "$volume/reserve-$1" ] && [ "$free_kib" -ge $((3 * part_kib + full_kib)) ] || return 0
  free_kib=$((free_kib - part_kib))
  head -c $((part_kib * 1024)) /dev/urandom >"$volume/reserve-$1.new" &&
    mv "$volume/reserve-$1.new" "$volume/reserve-$1"
  rm -f "$volume/reserve-$1.new"
}

# See operator/mysql/request-reserve.ts. mysqld renames the file only if it could write it.
reserve_request=$data/reserve.requested
# On a full XFS volume, mysqld cannot create even an empty file. So it finds this one, with the line
# "none", and truncates it.
request_slot=$reserve_request.incomplete

is_reserve_requested() {
  [ ! -e "$reserve_request" ] || return 0
  [ -e "$request_slot" ] || return 1
  ! read -r slot_line <"$request_slot" || [ "$slot_line" != none ]
}

restore_slot() {
  [ -e "$volume/reserve-running" ] && [ ! -e "$request_slot" ] || return 0
  echo none >"$volume/reserve-slot.new" && mv "$volume/reserve-slot.new" "$request_slot"
  rm -f "$volume/reserve-slot.new"
}

has_whole_reserve() {
  [ -e "$volume/reserve-running" ] && [ -e "$volume/reserve-start" ] && [ -e "$request_slot" ]
}

# During a start, InnoDB deletes its spare redo logs and temporary files, and then needs their space.
has_started() { [ -e "$data/mysqld.pid" ] && [ ! "$recovery_mark" -nt "$data/mysqld.pid" ]; }

# While mysqld runs.
tend_reserve() {
  measure_volume || return 0
  if is_reserve_requested; then
    rm -f "$reserve_request" "$request_slot"
    [ "$free_kib" -ge $full_kib ] || release_part running
  fi
  has_started || return 0
  restore_part start
  restore_part running
  restore_slot
}

# Before anything is written for a start of mysqld.
release_reserve_for_start() {
  rm -f "$volume"/reserve-*.new
  measure_volume && [ "$free_kib" -lt "$part_kib" ] || return 0
  release_part running
  release_part start
}
