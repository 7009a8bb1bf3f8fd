# Checks a MySQL pod's readiness once, with a login of its own. This is the exec probe of pods whose
# sync proxy may be unable to serve the result: those with a pinned image, and those of releases up
# to 0.5.0, which run this script during an upgrade.
. /etc/holdfast/mysql-client.sh
. /etc/holdfast/mysql-readiness.sh

reload_certificate
result=$(query "$(free_space_statement) $readiness_query")
[ "$result" = ready ] || { echo "${result:-no response from mysqld}"; exit 1; }
