# How the scripts of a MySQL pod ask mysqld: with the supervisor's account, on the admin port,
# which has room when there are too many connections.
client_settings=/run/mysqld/client.cnf
passwords=/etc/holdfast-passwords
ca=/etc/holdfast-tls/ca.crt
# When mysqld last read its certificate.
certificate_read=/run/mysqld/certificate-read

# password KEY: as it is now. It may be changed while the pod runs.
password() { cat "$passwords/$1"; }

# The password is in a file: others can read arguments and environments.
write_client_settings() {
  (umask 077 && cat >"$client_settings.$$") <<SETTINGS
[client]
user=$MYSQL_SUPERVISOR_USER
password="$(password "$MYSQL_SUPERVISOR_USER")"
port=$MYSQL_ADMIN_PORT
protocol=TCP
ssl-mode=REQUIRED
connect-timeout=1
SETTINGS
  mv "$client_settings.$$" "$client_settings"
}

# query STATEMENTS [option of the client…]
query() { run_client -e "$@"; }

# run_client [option of the client…]: reads statements of any length from the standard input.
run_client() {
  [ "$client_settings" -nt "$passwords/$MYSQL_SUPERVISOR_USER" ] || write_client_settings
  # Another member is verified. The pod's own address needs no network, and must still be reached
  # to replace a certificate that is no longer valid.
  if [ -n "${ASK:-}" ]; then
    set -- --ssl-mode=VERIFY_IDENTITY --ssl-ca="$ca" "$@"
  else
    # No packet to the pod's own address is lost, so a slow login is worth waiting for.
    set -- --connect-timeout=5 "$@"
  fi
  mysql --defaults-file="$client_settings" --host="${ASK:-$POD_IP}" --batch --skip-column-names \
    "$@"
}
