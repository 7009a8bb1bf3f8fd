apiVersion: v1
data:
  accounts.sh: (charts-ts/scripts)
  my.cnf: |
    [mysqld]
    bind_address = *
    port = 3306
    admin_port = 33062
    socket = /run/mysqld/mysqld.sock
    init_file = /run/mysqld/accounts.sql
    # Large sorts and new indexes need much room: too much in /tmp, and kubelet would end the pod.
    tmpdir = /var/lib/mysql/tmp
    report_port = 3306
    # The container may not choose a memory bank.
    loose_innodb_numa_interleave = OFF
    loose_container_aware = ON
    create_admin_listener_thread = ON
    pid_file = mysqld.pid
    plugin_load_add = semisync_source.so
    plugin_load_add = semisync_replica.so
    plugin_load_add = mysql_clone.so
    rpl_semi_sync_source_wait_for_replica_count = 1
    sync_relay_log = 1
    innodb_buffer_pool_size = 128M
    innodb_buffer_pool_instances = 1
    innodb_redo_log_capacity = 64M
    innodb_log_writer_threads = OFF
    max_binlog_size = 32M
    innodb_rollback_segments = 16
    innodb_log_buffer_size = 8M
    temptable_max_ram = 16M
    max_connections = 1400
    max_prepared_stmt_count = 28000
    temptable_max_mmap = 2424M
    loose_temptable_use_mmap = ON
    thread_cache_size = 32
    replica_parallel_workers = 16
    table_open_cache = 400
    table_open_cache_instances = 4
    table_definition_cache = 400
    innodb_read_io_threads = 2
    innodb_write_io_threads = 2
    innodb_page_cleaners = 1
    innodb_purge_threads = 1

    # An acknowledged commit is on disk here, and in the relay logs of wait_for_replica_count replicas.
    gtid_mode = ON
    enforce_gtid_consistency = ON
    log_bin = binlog
    relay_log = relay
    log_replica_updates = ON
    # An old primary that lost its data must get back the writes that it took itself.
    replicate_same_server_id = ON
    sync_binlog = 1
    innodb_flush_log_at_trx_commit = 1
    # ON would delete transactions at each restart that were acknowledged and are not applied yet.
    relay_log_recovery = OFF
    replica_preserve_commit_order = ON
    rpl_semi_sync_source_timeout = 315360000000
    rpl_semi_sync_source_wait_no_replica = ON
    rpl_semi_sync_source_wait_point = AFTER_SYNC
    # ON only on the primary. On a replica the applier would wait for acknowledgements, too.
    rpl_semi_sync_source_enabled = OFF
    rpl_semi_sync_replica_enabled = ON

    # CLONE copies only InnoDB tables, and only InnoDB commits atomically with the binary log.
    disabled_storage_engines = MyISAM,MRG_MYISAM,MEMORY,CSV,ARCHIVE,BLACKHOLE,FEDERATED
    # With the SQL layer's foreign keys, a REPLACE cascades on the replicas but not on the primary
    # (9.7.4). MySQL 8.4 has only InnoDB's, and lacks the option.
    loose_innodb_native_foreign_keys = ON
    # Lets root write to every schema except those with the accounts and the epoch row.
    partial_revokes = ON

    # A member starts without clients and replication, until the operator has compared its data.
    super_read_only = ON
    offline_mode = ON
    skip_replica_start = ON
    skip_name_resolve = ON
    host_cache_size = 0
    max_connect_errors = 4294967295
    event_scheduler = OFF
    secure_file_priv = NULL
    mysqlx = OFF
    auto_generate_certs = OFF
    ssl_ca = /etc/holdfast-tls/ca.crt
    ssl_cert = /etc/holdfast-tls/tls.crt
    ssl_key = /etc/holdfast-tls/tls.key
    # For a CLONE from another member.
    clone_ssl_ca = /etc/holdfast-tls/ca.crt

    character_set_server = utf8mb4
    collation_server = utf8mb4_0900_ai_ci
    default_time_zone = +00:00
    log_timestamps = UTC
    log_error_verbosity = 2
    # Warnings about missing TLS, about a data folder that others can read, and about
    # replicate_same_server_id, which could do harm without GTIDs only.
    log_error_suppression_list = MY-010069,MY-013595,MY-011810,MY-010190
    # Lets an account without SUPER create procedures.
    log_bin_trust_function_creators = ON
    binlog_expire_logs_seconds = 259200
    # A replica without its sync proxy syncs after each event, which by default has only 8 KiB of rows.
    binlog_row_event_max_size = 128K
    replica_net_timeout = 10
    # A restarted member reloads its whole buffer pool, because it may be the next primary.
    innodb_buffer_pool_dump_pct = 100
    # MiB/s. A re-seed must leave its donor enough of the disk to commit or acknowledge.
    loose_clone_max_data_bandwidth = 100
    # The applier retries after each lock wait timeout. After the default of 10 retries it would stop,
    # and a replica with one forgotten locking read would be re-seeded.
    replica_transaction_retries = 1000000

    # All servers on a machine share fs.aio-max-nr, and mysqld does not start once that is exhausted.
    innodb_use_native_aio = OFF
    # Only MyISAM, which is disabled, uses this buffer.
    key_buffer_size = 1M
    performance_schema = ON
    performance_schema_consumer_events_stages_current = ON
    performance_schema_consumer_events_waits_current = ON
    performance_schema_instrument = 'statement/sql/do=OFF'
    loose_performance_schema_max_statement_stack = 1
    loose_performance_schema_accounts_size = 16
    loose_performance_schema_hosts_size = 16
    loose_performance_schema_users_size = 16
    performance_schema_instrument = 'wait/io/file/%=OFF'
    performance_schema_instrument = 'wait/io/file/sql/binlog=ON'
    performance_schema_instrument = 'wait/io/file/innodb/innodb_data_file=ON'
    performance_schema_instrument = 'wait/io/file/innodb/innodb_log_file=ON'
    performance_schema_instrument = 'wait/io/file/innodb/innodb_dblwr_file=ON'
    performance_schema_instrument = 'wait/io/file/sql/binlog_index=ON'
    performance_schema_digests_size = 2000
    loose_performance_schema_error_size = 0
    loose_performance_schema_events_stages_history_size = 0
    loose_performance_schema_events_stages_history_long_size = 0
    loose_performance_schema_events_statements_history_size = 0
    loose_performance_schema_events_statements_history_long_size = 0
    loose_performance_schema_events_transactions_history_size = 0
    loose_performance_schema_events_transactions_history_long_size = 0
    loose_performance_schema_events_waits_history_size = 0
    loose_performance_schema_events_waits_history_long_size = 0
    loose_performance_schema_max_cond_classes = 0
    loose_performance_schema_max_logger_classes = 0
    loose_performance_schema_max_memory_classes = 0
    loose_performance_schema_max_meter_classes = 0
    loose_performance_schema_max_metric_classes = 0
    loose_performance_schema_max_mutex_classes = 0
    loose_performance_schema_max_rwlock_classes = 0
    loose_performance_schema_max_socket_classes = 0
    loose_performance_schema_max_table_handles = 0
    loose_performance_schema_max_table_instances = 0
    loose_performance_schema_max_table_lock_stat = 0
    loose_performance_schema_max_index_stat = 0
    loose_performance_schema_max_prepared_statements_instances = 0
    loose_performance_schema_max_program_instances = 0
    # The operator compares the variables of members that have started with the same configuration.
    report_user = configuration-9d5778198d57
    slow_query_log_file = "/tmp/slow.log"
    !include /run/mysqld/options.cnf
  mysql-client.sh: (charts-ts/scripts)
  mysql-close-clients.sh: (charts-ts/scripts)
  mysql-damage.sh: (charts-ts/scripts)
  mysql-files.sh: (charts-ts/scripts)
  mysql-prestop.sh: (charts-ts/scripts)
  mysql-readiness.sh: (charts-ts/scripts)
  mysql-ready.sh: (charts-ts/scripts)
  mysql-reserve.sh: (charts-ts/scripts)
  mysql-rewind.sh: (charts-ts/scripts)
  mysql-upgrade.sh: (charts-ts/scripts)
  mysql.sh: (charts-ts/scripts)
kind: ConfigMap
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql
  namespace: holdfast
---
apiVersion: v1
data:
  access.sh: (charts-ts/scripts)
  redis-group.sh: (charts-ts/scripts)
  redis-prestop.sh: (charts-ts/scripts)
  redis.conf: |
    bind * -::*
    protected-mode no
    dir /run/redis
    port 0
    tls-port 6379
    tls-replication yes
    tls-auth-clients no
    tls-ca-cert-file "/etc/holdfast-tls/ca.crt"
    tls-cert-file "/etc/holdfast-tls/tls.crt"
    tls-key-file "/etc/holdfast-tls/tls.key"
    daemonize no
    supervised no
    logfile ""
    databases 1
    save ""
    appendonly no
    rdb-del-sync-files yes
    stop-writes-on-bgsave-error no
    repl-diskless-sync yes
    repl-diskless-sync-delay 0
    repl-diskless-load on-empty-db
    # Seconds. A replica notices a silent master, and a master a silent replica.
    repl-timeout 5
    repl-ping-replica-period 1
    repl-backlog-size 1mb
    replica-read-only yes
    tcp-keepalive 10
    shutdown-timeout 0
    maxclients 1000
    maxmemory 64mb
    maxmemory-policy volatile-lru
  redis.sh: (charts-ts/scripts)
  sentinel-conf.sh: (charts-ts/scripts)
  sentinel.conf: |
    bind * -::*
    port 0
    tls-port 26379
    tls-replication yes
    tls-auth-clients no
    tls-ca-cert-file "/etc/holdfast-tls/ca.crt"
    tls-cert-file "/etc/holdfast-tls/tls.crt"
    tls-key-file "/etc/holdfast-tls/tls.key"
    protected-mode no
    daemonize no
    logfile ""
    dir /data
    # Names, since a pod's address changes. Each pod has a Service: its name resolves at all times.
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
    sentinel announce-port 26379
  sentinel.sh: (charts-ts/scripts)
kind: ConfigMap
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
  name: redis
  namespace: holdfast
---
apiVersion: v1
data:
  edge.sh: (charts-ts/scripts)
  nginx.conf: |
    # Written at each start.
    daemon off;
    pid "/run/nginx/nginx.pid";
    error_log stderr warn;
    worker_processes 1;
    worker_rlimit_nofile 20000;
    worker_shutdown_timeout 20s;
    events {
      worker_connections 16384;
      # Keeps the listen queue empty: closing a socket resets the connections that wait in it.
      multi_accept on;
    }
    http {
      server_tokens off;
      variables_hash_bucket_size 128;
      default_type application/octet-stream;
      keepalive_timeout 65s;
      keepalive_requests 100000;
      # While nginx stops, idle connections stay open for a while: a request may be on its way.
      keepalive_min_timeout 10s;
      client_header_timeout 10s;
      client_body_timeout 10s;
      send_timeout 10s;
      client_body_temp_path "/run/nginx/client_body";
      proxy_temp_path "/run/nginx/proxy";
      include "/run/nginx/here.conf";
      proxy_cache_path "/run/nginx/cache" keys_zone=pages:10m max_size=256m inactive=1h use_temp_path=off;

      log_format trouble escape=json '{"time":"$time_iso8601","request":"$request","status":$status,"requestId":"$request_id","seconds":$request_time,"upstream":"$upstream_addr","upstreamStatus":"$upstream_status","upstreamSeconds":"$upstream_response_time"}';
      access_log /dev/stdout trouble if=$trouble;
      map $status $problem_title {
        default "";
        400 "Bad Request";
        404 "Not Found";
        405 "Method Not Allowed";
        408 "Request Timeout";
        411 "Length Required";
        412 "Precondition Failed";
        413 "Content Too Large";
        414 "URI Too Long";
        429 "Too Many Requests";
        431 "Request Header Fields Too Large";
        500 "Internal Server Error";
        501 "Not Implemented";
        502 "Bad Gateway";
        503 "Service Unavailable";
        504 "Gateway Timeout";
        505 "HTTP Version Not Supported";
      }
      map $status $problem_detail {
        default "";
        400 "The request is not valid HTTP.";
        404 "No resource exists at this path.";
        405 "The method is not allowed for this path.";
        408 "The request did not arrive in time. Send it again.";
        411 "The request needs a Content-Length header.";
        412 "A precondition such as If-Match failed. Get the current ETag and retry.";
        413 "The request body exceeds the limit of 102400 bytes.";
        414 "The request line exceeds the limit of 8192 bytes. Shorten the URL.";
        429 "The client exceeded its rate limit. The request had no effect. Retry it later.";
        431 "The headers exceed the limit of 8192 bytes each or 16384 bytes in total.";
        500 "Internal error. Search the log for the ID in the X-Request-Id header.";
        501 "The Transfer-Encoding is not supported.";
        502 "No instance of the service is reachable. Retry the request.";
        503 "The service is temporarily unavailable. Retry the request.";
        504 "No instance of the service responded in time. Retry the request.";
        505 "The HTTP version is not supported. Use HTTP/1.1.";
      }
      map $status $problem_code {
        default "";
        400 "BAD_REQUEST";
        404 "NOT_FOUND";
        405 "METHOD_NOT_ALLOWED";
        408 "REQUEST_TIMEOUT";
        411 "LENGTH_REQUIRED";
        412 "PRECONDITION_FAILED";
        413 "BODY_TOO_LARGE";
        414 "URL_TOO_LONG";
        429 "RATE_LIMITED";
        431 "HEADERS_TOO_LARGE";
        500 "INTERNAL_ERROR";
        501 "NOT_IMPLEMENTED";
        502 "BAD_GATEWAY";
        503 "SERVICE_UNAVAILABLE";
        504 "GATEWAY_TIMEOUT";
        505 "HTTP_VERSION_NOT_SUPPORTED";
      }
      map $status $problem_retry_after {
        ~^(?:429|50[0234])$ 1;
        default "";
      }
      map $status $trouble {
        ~^5 1;
        default 0;
      }
      geo $dollar {
        default "$";
      }
      map $msec $second {
        volatile;
        ~^(?<whole>\d+) $whole;
      }
      map $scheme:$connection_requests $lease_suffix {
        https:1 .tls;
      }
      map $was_paused:$request_method $is_old_write {
        volatile;
        ~^yes:(?:POST|PUT|PATCH|DELETE)$ 1;
      }
      # HTTP/1.0 needs no Host header. Koa is asked with HTTP/1.1, which does.
      map $http_host $asked_host {
        "" localhost;
        default $http_host;
      }
      # Each further shard has a cookie with its number.
      map $http_cookie $has_written {
        "~(^|[;, ])holdfast_seen(_[0-9]+)?=[^;]" 1;
      }
      # A few responses of a megabyte or more could fill the cache's volume before the watchdog sees it.
      map $upstream_http_content_length $is_large {
        "~^[0-9]{7}" 1;
      }
      map $http_cache_control $wants_newest {
        ~*no-cache 1;
      }
      # Why an answer may be old. The service has its own reasons.
      map $upstream_cache_status $freshness {
        STALE "edge-stale";
        default $upstream_http_x_freshness;
      }
      upstream web {
        least_conn;
        zone web 256k;
        server web-ready.holdfast.svc.cluster.local:8080 resolve max_fails=0;
        server web-ready.holdfast.svc.cluster.local:8080 resolve max_fails=0;
        server web-ready.holdfast.svc.cluster.local:8080 resolve max_fails=0;
        server web.holdfast.svc.cluster.local:8080 resolve max_fails=0 backup;
        # A connection stays with its pod. New pods get their share as connections are replaced.
        keepalive_time 5s;
        # With more requests than this at a time, connections are closed after their answers.
        keepalive 4096;
        # A Koa that stops closes idle connections after 5 s. None must be used at that moment.
        keepalive_timeout 4s;
        keepalive_requests 100000;
      }
      upstream web_unpooled {
        zone web_unpooled 256k;
        server web-ready.holdfast.svc.cluster.local:8080 resolve max_fails=0;
        server web-ready.holdfast.svc.cluster.local:8080 resolve max_fails=0;
        server web-ready.holdfast.svc.cluster.local:8080 resolve max_fails=0;
        server web.holdfast.svc.cluster.local:8080 resolve max_fails=0 backup;
        keepalive 1;
        keepalive_requests 1;
      }
      server {
        # Every nginx of the stack listens on this port. The kernel distributes the connections.
        listen 0.0.0.0:8080 reuseport backlog=4096;
        client_max_body_size 102400;
        large_client_header_buffers 4 8192;
        # A body must not need the disk. In chunks of one byte, it arrives at six times its size.
        client_body_buffer_size 622592;
        set $was_paused "";
        if (-d "/run/nginx/lease") {
          set $was_paused yes;
        }
        if (-e "/run/nginx/lease/$second$lease_suffix") {
          set $was_paused "";
        }
        set $cache_off "";
        if (!-d "/run/nginx/cache-on") {
          set $cache_off "/run/nginx/cache";
        }
        if ($is_old_write) {
          return 503;
        }

        proxy_http_version 1.1;
        proxy_set_header Connection "";
        proxy_set_header Host $asked_host;
        proxy_set_header X-Forwarded-For $remote_addr;
        proxy_set_header X-Forwarded-Proto $scheme;
        # The same for all attempts at a client's request, so that a write is done exactly once.
        proxy_set_header x-request-id $request_id;
        proxy_set_header x-waited $request_time;
        proxy_set_header x-edge-until @$second;

        # Writes are tried again, too: their id makes that harmless. A Koa that waits for a primary
        # hands the request back within a second, so one that is silent for two is frozen. With
        # max_fails=0 none is excluded: after a moment of trouble all would be.
        proxy_next_upstream error timeout invalid_header non_idempotent;
        # These attempts repeat the first one's X-Waited, which would hide a pause of nginx.
        proxy_next_upstream_timeout 8s;
        proxy_connect_timeout 500ms;
        proxy_send_timeout 2s;
        proxy_read_timeout 2s;
        # A large response must not need the disk, which may be full.
        proxy_max_temp_file_size 0;
        proxy_buffers 16 16k;
        proxy_busy_buffers_size 32k;

        # nginx sets these headers itself.
        proxy_hide_header X-Request-Id;
        proxy_hide_header X-Cache;
        proxy_hide_header X-Freshness;
        add_header X-Request-Id $request_id always;
        add_header X-Cache $upstream_cache_status always;
        add_header X-Freshness $freshness always;

        error_page 400 404 405 408 411 412 413 414 429 431 500 501 503 505 /.problem;
        error_page 494 =431 /.problem;
        error_page 497 =400 /.problem;
        error_page 502 504 = @second;

        # Without this location nginx would redirect /api to /api/.
        location = /api {
          proxy_pass http://web;
        }
        location /api/ {
          proxy_pass http://web;
          proxy_cache pages;
          proxy_cache_key $scheme://$http_host$request_uri;
          # These headers are for browsers.
          proxy_ignore_headers Cache-Control Expires;
          # A client that has just written must see its write. An answer that may be old is not cached.
          proxy_cache_bypass $has_written $wants_newest;
          proxy_no_cache $upstream_http_x_freshness $cache_off $is_large;
          # Koa answers 304 for a page that has expired and is still the same.
          proxy_cache_revalidate on;
          # Old pages only when no Koa answers. Not "updating": after a quiet hour the first client would
          # get a page of that age. No proxy_cache_lock: it makes others wait 500 ms.
          proxy_cache_use_stale error timeout invalid_header;
        }
        location / {
          proxy_pass http://web;
        }
        # For a request that a Koa hands back: the same method, body and id, up to ten times.
        location @again {
          proxy_pass http://web_unpooled;
        }
        recursive_error_pages on;
        location @second {
          proxy_pass http://web;
          proxy_next_upstream_timeout 2s;
        error_page 400 404 405 408 411 412 413 414 429 431 500 501 503 505 /.problem;
        error_page 494 =431 /.problem;
        error_page 497 =400 /.problem;
        error_page 502 504 = @third;
        }
        location @third {
          proxy_pass http://web;
          proxy_next_upstream_timeout 2s;
        error_page 400 404 405 408 411 412 413 414 429 431 500 501 503 505 /.problem;
        error_page 494 =431 /.problem;
        error_page 497 =400 /.problem;
        error_page 502 504 = @fourth;
        }
        location @fourth {
          proxy_pass http://web;
          proxy_next_upstream_timeout 2s;
        error_page 400 404 405 408 411 412 413 414 429 431 500 501 502 503 504 505 /.problem;
        error_page 494 =431 /.problem;
        error_page 497 =400 /.problem;
        }
        # Not a named location: a request without a path, as when it is not HTTP, cannot get there.
        location = /.problem {
          internal;
          default_type application/problem+json;
          add_header X-Request-Id $request_id always;
          add_header Retry-After $problem_retry_after always;
          # error_page keeps the status of the error.
          return 200 '{"type":"about:blank","title":"$problem_title","status":$status,"code":"$problem_code","detail":"$problem_detail"}';
        }
      }
      server {
        listen 0.0.0.0:8081;
        default_type text/plain;
        access_log off;
        set $was_paused "";
        if (-d "/run/nginx/lease") {
          set $was_paused yes;
        }
        if (-e "/run/nginx/lease/$second$lease_suffix") {
          set $was_paused "";
        }
        set $cache_off "";
        if (!-d "/run/nginx/cache-on") {
          set $cache_off "/run/nginx/cache";
        }
        # Keep new clients away until writes are accepted again.
        if ($was_paused) {
          return 503 "paused";
        }
        location = /healthz {
          if (-f "/run/nginx/leaving") {
            return 503;
          }
          return 200 "ok\n";
        }
        proxy_set_header Host localhost;
        proxy_connect_timeout 200ms;
        location = /selftest {
          proxy_pass http://web_unpooled/healthz;
          proxy_read_timeout 200ms;
          proxy_next_upstream_timeout 450ms;
          error_log stderr crit;
          add_header X-Connect-Times $upstream_connect_time always;
          add_header X-Response-Times $upstream_response_time always;
          add_header X-Cache-Off $cache_off always;
        }
        location = /selftest/read {
          proxy_pass http://web_unpooled;
          proxy_read_timeout 1200ms;
          proxy_next_upstream error timeout http_503;
        }
      }
    }
  watchdog.sh: (charts-ts/scripts)
kind: ConfigMap
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    app.kubernetes.io/component: edge
    app.kubernetes.io/name: holdfast
  name: edge
  namespace: holdfast
---
apiVersion: v1
data:
  hosts.sh: (charts-ts/scripts)
kind: ConfigMap
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: member-hosts
  namespace: holdfast
---
apiVersion: v1
data:
  settings: "{}"
  version: 0.7.0
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: holdfast-settings
  namespace: holdfast
