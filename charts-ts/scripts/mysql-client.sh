# How the scripts of a MySQL pod ask mysqld: with the supervisor's account, on the admin port,
# which has room when there are too many connections.
client_settings=/run/mysqld/client.cnf
passwords=/etc/holdfast-passwords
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
ssl-mode=PREFERRED
get-server-public-key
connect-timeout=1
SETTINGS
  mv "$client_settings.$$" "$client_settings"
}

# query STATEMENTS [option of the client…]
query() {
  statements=$1
  shift
  [ "$client_settings" -nt "$passwords/$MYSQL_SUPERVISOR_USER" ] || write_client_settings
  mysql --defaults-file="$client_settings" --host="${ASK:-$POD_IP}" --batch --skip-column-names \
    -e "$statements" "$@"
}
