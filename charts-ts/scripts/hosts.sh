# shellcheck shell=bash
# Maps each MySQL member's host name to the ClusterIP of that member's Service, in the pod's hosts
# file. DNS has the pod's own IP for the name, which changes with every pod and may be cached.
#   hosts.sh create FILE   copies kubelet's hosts file to FILE, and adds the members
#   hosts.sh watch FILE    updates the members in FILE, in case a Service is recreated
# `members` and `domain` are defined above this text. With MYSQL_SHARDS, it maps those of all shards.
# It runs in most pods, so a check uses only builtins.
set -u
file=$2
marker='# holdfast'

# Sets `peer` to the address of a host as the kernel lists it: 32-bit words, hexadecimal,
# little-endian. Not every image has getent, so bash connects a UDP socket, which sends nothing. No
# other socket in the pod is connected to the discard port.
find_peer() {
  local table sockets
  for table in /proc/net/udp /proc/net/udp6; do
    sockets=
    read -r -d '' sockets <"$table"
    [[ $sockets =~ \ ([0-9A-F]+):0009\ 01\  ]] || continue
    peer=${BASH_REMATCH[1]}
    return 0
  done
  return 1
} 2>/dev/null 3<>"/dev/udp/$1/9"

# Sets `address` to the IPv4 or IPv6 address of a Service, given with its domain.
resolve() {
  local peer word at
  find_peer "$1." || return 1
  if [ ${#peer} -eq 8 ]; then
    printf -v address %d.%d.%d.%d "0x${peer:6:2}" "0x${peer:4:2}" "0x${peer:2:2}" "0x${peer:0:2}"
    return 0
  fi
  address=
  for at in 0 8 16 24; do
    word=${peer:at:8}
    address+=${address:+:}${word:6:2}${word:4:2}:${word:2:2}${word:0:2}
  done
}

# Adds the line of a member in a domain to `wanted`. Fails while DNS is down.
entry() {
  if ! resolve "$1.$2"; then
    resolve "mysql.$domain" || return 1
    # DNS works. A member without a Service is left to it.
    resolve "$1.$2" || return 0
  fi
  wanted+="$address $1.mysql.$2 $marker"$'\n'
}

# A running gateway gets further shards as files.
has_shard() {
  [ "$1" -lt "${MYSQL_SHARDS:-1}" ] || [ -e "${GATEWAY_SETTINGS:-}/MYSQL_SERVICE_PASSWORD_$1" ]
}

# Sets `present` to the file's content, and `wanted` to the new one. Fails while DNS is down, so that
# the known addresses stay.
compose() {
  present= wanted=
  while IFS= read -r line; do
    present+=$line$'\n'
    case $line in *"$marker") ;; *) wanted+=$line$'\n' ;; esac
  done <"$file"
  read -r own </proc/sys/kernel/hostname
  for member in $members; do
    # kubelet has an entry for the pod itself.
    [ "$member" = "$own" ] || entry "$member" "$domain" || return 1
    for ((shard = 1; ; shard++)); do
      has_shard "$shard" || break
      entry "$member" "${domain/./-shard-$shard.}" || return 1
    done
  done
}

# In place, since the file is a mount point.
update() {
  compose || return 0
  [ "$wanted" = "$present" ] || printf '%s' "$wanted" >"$file"
}

watch() {
  # Nothing is written to this pipe, so reading it is a sleep without a process.
  exec 4<> <(:)
  while read -r -t 10 -u 4 _ || [ $? -gt 128 ] || sleep 10; do update; done
}

case $1 in
  create) cat /etc/hosts >"$file" && update ;;
  watch) watch ;;
esac
