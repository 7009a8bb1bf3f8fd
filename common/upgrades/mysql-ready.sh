# Checks a MySQL pod's readiness once, with a login of its own. This is the exec probe of 0.6.0's pods
# with a pinned images.syncProxy. They read it from the new ConfigMap during a rolling upgrade.
. /etc/holdfast/mysql-client.sh
. /etc/holdfast/mysql-readiness.sh

reload_certificate
result=$(query "$(free_space_statement) $readiness_query")
[ "$result" = ready ] || { echo "${result:-no response from mysqld}"; exit 1; }
