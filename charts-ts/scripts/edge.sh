# Starts nginx. It does not read resolv.conf, so the name servers are written into its settings,
# with the folders that its modules need.
set -u
export LC_ALL=C
run=/run/nginx
# Left by an earlier nginx of this pod.
rm -f "$run/leaving"

servers=
while read -r word address rest; do
  [ "$word" = nameserver ] || continue
  case $address in *:*) address="[$address]" ;; esac
  servers="$servers $address"
done </etc/resolv.conf
if [ -z "$servers" ]; then
  echo "holdfast: /etc/resolv.conf has no nameserver entry: check the pod's dnsPolicy" >&2
  exit 1
fi

build=$(nginx -V 2>&1)
{
  echo "resolver$servers valid=1s;"
  echo "resolver_timeout 2s;"
  for module in fastcgi uwsgi scgi; do
    case $build in
      *"--without-http_${module}_module"*) ;;
      *) echo "${module}_temp_path $run/$module;" ;;
    esac
  done
} >"$run/here.conf" || exit 1

# Only a pod with an IPv6 address listens on [::]: without IPv6 in the kernel, nginx would not start.
while IFS= read -r line; do
  printf '%s\n' "$line"
  case ${POD_IP:-} in *:*) ;; *) continue ;; esac
  case $line in *'listen 0.0.0.0:'*) printf '    listen [::]:%s\n' "${line#*0.0.0.0:}" ;; esac
done </etc/holdfast/nginx.conf >"$run/nginx.conf" || exit 1
exec sh /etc/holdfast/watchdog.sh "$run" nginx -e stderr -p "$run" -c "$run/nginx.conf"
