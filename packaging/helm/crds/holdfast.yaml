---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: holdfasts.mysql.holdfast
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  group: mysql.holdfast
  scope: Namespaced
  names:
    kind: Holdfast
    plural: holdfasts
    singular: holdfast
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Primary
          type: string
          jsonPath: .status.primary
        - name: Members
          type: string
          jsonPath: .status.members
        - name: Last backup
          type: date
          jsonPath: .status.lastBackup
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: A highly available MySQL installation. Deleting it deletes nothing else.
          x-kubernetes-validations:
            - rule: self.metadata.name == 'holdfast'
              message: the name must be holdfast, because a namespace has room for one installation
          properties:
            spec:
              type: object
              description: The settings of holdfast.yaml.
              x-kubernetes-preserve-unknown-fields: true
              properties:
                version:
                  type: string
                  description: Set by the chart. A controller of another release leaves the spec alone.
                platforms:
                  description: 'The platforms to which this file applies. It cannot be set by a variable or `--set`. Default: ["kubernetes"].'
                  x-kubernetes-preserve-unknown-fields: true
                databaseOnly:
                  description: "Runs only MySQL, the operator, the gateway and backups: no API, and so no Koa, Redis or nginx. Default: false."
                  type: boolean
                logLevel:
                  description: 'Log level of the service and the operator. `debug` logs every request. One of trace, debug, info, warn, error, fatal, silent. Default: "info".'
                  type: string
                namespace:
                  description: 'A dedicated namespace for this installation. Default: "holdfast".'
                  type: string
                imagePullPolicy:
                  description: 'For all containers. One of IfNotPresent, Always. Default: "IfNotPresent".'
                  type: string
                imagePullSecrets:
                  description: "Secrets in the namespace with credentials for image registries, for all pods. Default: []."
                  x-kubernetes-preserve-unknown-fields: true
                cluster:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    domain:
                      description: 'The DNS domain of the cluster. Set it before the first kubectl apply. Default: "cluster.local".'
                      type: string
                    apiServerPorts:
                      description: "Ports on which the NetworkPolicy lets the operator reach the API server: those of the Service `kubernetes` and of its endpoints. Default: [443,6443,8443,16443]."
                      x-kubernetes-preserve-unknown-fields: true
                    assignsUserIds:
                      description: "The cluster assigns user and group IDs to pods, as OpenShift does, so the manifests set none. Set it before the first kubectl apply. Default: false."
                      type: boolean
                create:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    namespace:
                      description: "Whether the manifests contain the Namespace. Otherwise it must exist. Default: true."
                      type: boolean
                    priorityClasses:
                      description: "Whether the manifests contain two PriorityClasses. Default: true."
                      type: boolean
                    networkPolicies:
                      description: "Whether the manifests contain NetworkPolicies. Default: true."
                      type: boolean
                    redisClaims:
                      description: "Whether Redis pods get the unused claims of `redis.storage`. Immutable after the first kubectl apply. Default: true."
                      type: boolean
                scheduling:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    zones:
                      description: 'How pods are spread over zones. `preferred`: where possible. `required`: a pod waits rather than share a zone, which needs three zones. One of preferred, required. Default: "preferred".'
                      type: string
                    nodeSelector:
                      description: "Labels that the nodes of all pods must have. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
                    tolerations:
                      description: "Tolerations of all pods. Default: []."
                      x-kubernetes-preserve-unknown-fields: true
                    mysql:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        nodeSelector:
                          description: "Added to `scheduling.nodeSelector` for the MySQL members. It overrides equal keys. Default: {}."
                          x-kubernetes-preserve-unknown-fields: true
                        tolerations:
                          description: "Added to `scheduling.tolerations` for the MySQL members. Default: []."
                          x-kubernetes-preserve-unknown-fields: true
                    readers:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        nodeSelector:
                          description: "Added to `scheduling.nodeSelector` for the readers. It overrides equal keys. Default: {}."
                          x-kubernetes-preserve-unknown-fields: true
                        tolerations:
                          description: "Added to `scheduling.tolerations` for the readers. Default: []."
                          x-kubernetes-preserve-unknown-fields: true
                    priorityClass:
                      description: "An existing PriorityClass for all pods. Empty: holdfast's own, or none without `create.priorityClasses`. Default: \"\"."
                      type: string
                pods:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    labels:
                      description: "Labels of all pods. A change restarts them. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
                    annotations:
                      description: "Annotations of all pods. A change restarts them. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
                images:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    holdfast:
                      description: 'Image of the service, the operator, the sync proxy and the backup process. Default: "holdfast:dev".'
                      type: string
                    syncProxy:
                      description: 'Image of the sync proxy. Pin it so that a new `images.holdfast` restarts no MySQL pod. Empty: `images.holdfast`. Default: "".'
                      type: string
                    keepalived:
                      description: 'Image of keepalived and its agent, only for `edge.virtualIp`. Default: "holdfast-keepalived:dev".'
                      type: string
                    mysql:
                      description: 'Image of MySQL. Default: "mysql:9.7".'
                      type: string
                    mysqlExporter:
                      description: 'Image of mysqld_exporter, only for `monitoring.mysqlExporter`. It needs a shell. Default: "quay.io/prometheus/mysqld-exporter:v0.21.0".'
                      type: string
                    redis:
                      description: 'Image of Redis and Sentinel. Default: "redis:8.10".'
                      type: string
                    nginx:
                      description: 'Image of nginx. Default: "nginx:1.30".'
                      type: string
                    restic:
                      description: 'Image of restic, only for backup and restore. Default: "restic/restic:0.18.1".'
                      type: string
                mysql:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    config:
                      description: "Options for the `[mysqld]` section of `my.cnf`, by name. Protected options are refused. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
                    shards:
                      description: "Number of MySQL clusters, which are called shards; locally at most 8. A shard cannot be removed. Default: 1."
                      type: integer
                    bufferPoolMiB:
                      description: "Size of the InnoDB buffer pool, MiB. On Kubernetes, the default grows to about half of `mysql.resources.memory`. Default: 128."
                      type: integer
                    burstMemoryMiB:
                      description: "Added to the memory limit of MySQL and backup containers, for connections, large rows and compressed transactions, MiB. A lower value reduces `max_connections`, and limits the size of a transaction if compression is on. Default: 3328."
                      type: integer
                    shutdownSeconds:
                      description: "How long mysqld may take to shut down before it is killed, seconds. It is killed earlier after 20 seconds without disk activity. Default: 600."
                      type: integer
                    warmUpSeconds:
                      description: "How long a rolling restart waits for a restarted replica to reload its buffer pool, seconds. 0: it does not wait. Default: 600."
                      type: integer
                    slowQueryMs:
                      description: "Logs statements that take longer than this, milliseconds; 0 disables the log. Default: 0."
                      type: integer
                    performanceSchema:
                      description: "`minimal`: statement digests, and the instruments that holdfast reads. `full`: MySQL's default instrumentation, which needs more memory. One of minimal, full. Default: \"minimal\"."
                      type: string
                    durability:
                      description: "What a replica has done with a write before it is acknowledged. `synced`: synced it to disk. `received`: only received it, which is faster, but loses the latest writes if that replica loses power and the primary's disk is lost too. One of synced, received. Default: \"synced\"."
                      type: string
                    binlogCompatibility:
                      description: "Writes the binary log for change data capture clients that need full row metadata, or do not support tagged GTIDs. Rules out `binlog_transaction_compression`, and the gateway closes a connection whose commit is in doubt. Default: false."
                      type: boolean
                    storage:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        size:
                          description: "Initial size of the volume for a member's data and binary logs. Immutable after the first kubectl apply. Default: \"2Gi\"."
                          x-kubernetes-preserve-unknown-fields: true
                        class:
                          description: "Its StorageClass; empty for the cluster's default. Immutable after the first kubectl apply. Default: \"\"."
                          type: string
                        growTo:
                          description: 'The operator expands smaller volumes to this size, without a restart. Empty: they keep their size. Default: "".'
                          x-kubernetes-preserve-unknown-fields: true
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of a MySQL container. Default: "400m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of a MySQL container. Default: "768Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                tls:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    secret:
                      description: "A Secret with MySQL's certificate, as cert-manager writes it. Empty: the operator issues one. Default: \"\"."
                      type: string
                gateway:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    replicas:
                      description: "Number of gateway processes or pods, at least 2; locally at most 3. 0 disables the gateway. Default: 2."
                      type: integer
                    holdSeconds:
                      description: "How long a session waits for a primary before it is closed, seconds. Default: 45."
                      type: integer
                    graceSeconds:
                      description: "How long a stopping gateway serves its open connections, seconds. Set it above the connection lifetime of your pools. `holdfast stop` does not wait for it. Default: 120."
                      type: integer
                    staleReadSeconds:
                      description: "How stale the data on the read port may be while there is no primary, seconds. 0: reads wait for a primary. Default: 300."
                      type: integer
                    flowControlSeconds:
                      description: "The gateway slows the sessions that write most, so that a replica can take over within this time, seconds. 0 turns flow control off. Default: 2."
                      type: integer
                    warmingPercent:
                      description: "The percentage of the write port's reads that the gateway repeats on the replicas, to keep their buffer pools warm. 0 turns warming off. Default: 20."
                      type: integer
                    tls:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        secret:
                          description: 'A Secret with `tls.crt` and `tls.key` for clients, as cert-manager writes it. Empty: the operator issues a certificate. Default: "".'
                          type: string
                    service:
                      description: 'Type of the Service `gateway`. With `NodePort` or `LoadBalancer`, the NetworkPolicy admits every address. One of ClusterIP, NodePort, LoadBalancer. Default: "ClusterIP".'
                      type: string
                    serviceAnnotations:
                      description: "Annotations of that Service. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
                    clients:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        namespaces:
                          description: "Namespaces whose pods may connect to the gateway. Empty: all namespaces. Default: []."
                          x-kubernetes-preserve-unknown-fields: true
                        podLabel:
                          description: 'A label that those pods must have, as `KEY=VALUE`. Empty: all pods. Default: "".'
                          type: string
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of a gateway container. Default: "150m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of a gateway container. Default: "384Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                readers:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    replicas:
                      description: "Number of readers: read-only copies of shard 0 that take no part in commits or failovers. Default: 0."
                      type: integer
                    delaySeconds:
                      description: "How long the readers wait before they apply a transaction, seconds. Default: 0."
                      type: integer
                    bufferPoolMiB:
                      description: "Size of a reader's InnoDB buffer pool, MiB. Default: 128."
                      type: integer
                    storage:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        size:
                          description: "Initial size of the volume for a reader's data and relay logs. Immutable after the first kubectl apply. Default: \"2Gi\"."
                          x-kubernetes-preserve-unknown-fields: true
                        class:
                          description: "Its StorageClass; empty for the cluster's default. Immutable after the first kubectl apply. Default: \"\"."
                          type: string
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of a reader container. Default: "100m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of a reader container. Default: "896Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                site:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    peerPort:
                      description: "Port of the other site's gateway. The NetworkPolicies let the members, the operator and the gateways reach it at any address. 0: there is no other site. Default: 0."
                      type: integer
                databases:
                  description: "Databases to create, each with an account: a list of names, or a map from a name to `{user: NAME, also: [NAME], requireTls: true, shard: K, passwordSecret: NAME, copyTo: [NAMESPACE]}`, where all keys are optional. Removing one drops nothing. Default: []."
                  x-kubernetes-preserve-unknown-fields: true
                accounts:
                  description: "Accounts for people and tools: a map from a user name to `{role: ROLE, databases: [NAME], requireTls: true, shard: K, passwordSecret: NAME, copyTo: [NAMESPACE]}`. The roles are `read-only`, `read-write`, `migrator`, `admin` and `cdc`. Removing one drops nothing. Default: []."
                  x-kubernetes-preserve-unknown-fields: true
                redis:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    layer:
                      description: 'Redis topology. `sentinel`: one master with replicas. `double`: mirrored servers. `sharded`: one shard on each server. One of sentinel, double, sharded. Default: "sentinel".'
                      type: string
                    replicas:
                      description: "Number of Redis servers, at least 2. The default, 0, means 3, or 2 for `double`. Default: 0."
                      type: integer
                    sentinels:
                      description: "Number of Sentinels, for the `sentinel` topology. Their quorum is a majority. Default: 3."
                      type: integer
                    maxMemoryMiB:
                      description: "Maximum size of the cache on each server, MiB. Default: 64."
                      type: integer
                    storage:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        size:
                          description: 'Initial size of the volume for a Redis pod, which stores nothing on it. Immutable after the first kubectl apply. Default: "64Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                        class:
                          description: "Its StorageClass; empty for the cluster's default. Immutable after the first kubectl apply. Default: \"\"."
                          type: string
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of a Redis container. Default: "50m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of a Redis container. Default: "192Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                    sentinelResources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of a Sentinel container. Default: "20m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of a Sentinel container. Default: "64Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                web:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    replicas:
                      description: "Number of Koa processes or pods; locally at most 22. Default: 3."
                      type: integer
                    cacheMemoryMB:
                      description: "Size of the response cache in each Koa process, MB; 0 disables it. Default: 16."
                      type: integer
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of a Koa container. Default: "150m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of a Koa container. Default: "320Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                edge:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    cacheSeconds:
                      description: "How long nginx caches the response to a GET, seconds; 0 disables it. Default: 1."
                      type: integer
                    replicas:
                      description: "Number of nginx processes or pods; locally at most 5, and with a NodePort at most one for each labeled node. Default: 2."
                      type: integer
                    service:
                      description: 'Type of the Service for clients. `LoadBalancer` needs `api.auth`, and so does `NodePort` except on kind. One of NodePort, LoadBalancer, ClusterIP. Default: "NodePort".'
                      type: string
                    serviceAnnotations:
                      description: "Annotations of that Service. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
                    drainSeconds:
                      description: "With `LoadBalancer`: how long a terminating nginx pod stays ready, so that the load balancer can remove it first, seconds. Default: 30."
                      type: integer
                    nodePort:
                      description: "Port on the nodes, for a NodePort. Default: 30080."
                      type: integer
                    tls:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        secret:
                          description: 'A Secret with `tls.crt` and `tls.key` for HTTPS, as cert-manager writes it. Empty disables HTTPS. Default: "".'
                          type: string
                        nodePort:
                          description: "Port of HTTPS on the nodes, for a NodePort. Default: 30443."
                          type: integer
                    virtualIp:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        enabled:
                          description: "Runs keepalived beside each nginx, so that clients need only one address. Default: false."
                          type: boolean
                        address:
                          description: 'The virtual IP. On Kubernetes, an unused IPv4 address in the subnet of the edge nodes. Locally, empty means 198.51.100.200. Default: "".'
                          type: string
                        priorities:
                          description: "VRRP priority of each nginx, in order. The highest healthy one holds the address. Further ones rank below all that are listed. Default: [200,150]."
                          x-kubernetes-preserve-unknown-fields: true
                        advertMs:
                          description: "Interval between VRRP advertisements, ms, rounded to 10. A backup takes over after missing three. Default: 100."
                          type: integer
                        routerId:
                          description: "VRRP virtual router ID. It must be unique in the subnet. Default: 51."
                          type: integer
                        statusPort:
                          description: "Port of the status and the metrics of keepalived, on each edge node. Default: 9651."
                          type: integer
                        interface:
                          description: "The nodes' network interface. Empty: the one that has the node's address. Default: \"\"."
                          type: string
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of an nginx container. Default: "50m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of an nginx container. Default: "128Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                api:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    auth:
                      description: "Which requests need a bearer token. `all` also disables nginx's cache. One of none, writes, all. Default: \"none\"."
                      type: string
                    tokensSecret:
                      description: 'A Secret with the token file under the key `tokens`. Default: "".'
                      type: string
                    rateLimit:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        perSecond:
                          description: "Requests per second that each nginx accepts from one client; 0 disables the limit. Default: 0."
                          type: integer
                        burst:
                          description: "Requests by which a client may briefly exceed that rate. Default: 50."
                          type: integer
                    corsOrigins:
                      description: 'Origins whose scripts may call the API, such as `https://app.example.com`, separated by commas; `*` for all. Default: "".'
                      type: string
                operator:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    replicas:
                      description: "Number of operator pods. One is the leader. Default: 2."
                      type: integer
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of an operator container. Default: "250m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of an operator container. Default: "256Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                    migrationResources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of the schema migration container. Default: "10m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of the schema migration container. Default: "192Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                    followerMemoryMiB:
                      description: "Added to the memory limit of the maintenance container, for the follower of `holdfast migrate`, MiB. Default: 2048."
                      type: integer
                backup:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    enabled:
                      description: "Takes full backups, and archives the binary log. Default: true."
                      type: boolean
                    repository:
                      description: 'The restic repository, such as `s3:https://SERVER/BUCKET`; locally also a directory or `sftp:…`. Empty: the built-in repository, on the same site as the database. Default: "".'
                      type: string
                    builtInMiB:
                      description: "Size limit of the built-in repository of each shard, MiB. 0: a tenth of the disk locally, and half of `backup.storage` on Kubernetes. Default: 0."
                      type: integer
                    schedule:
                      description: 'Time of the daily full backup, such as `"02:30"` in UTC, or `"02:30 Europe/Berlin"`. Empty: 24 hours after the last one. Default: "".'
                      type: string
                    retentionDays:
                      description: "Days of point-in-time recovery to keep. A lower value is announced for 24 hours before it deletes backups. Default: 7."
                      type: integer
                    retentionWeeks:
                      description: "Number of weeks, including the present one, whose last full backup is kept. Default: 4."
                      type: integer
                    uploadSeconds:
                      description: "Interval between uploads of the binary log, seconds. For a directory, the default is 5. Default: 30."
                      type: integer
                    cloneMiBPerSecond:
                      description: "Rate at which a full backup copies a replica, MiB/s; 0 for no limit. Default: 100."
                      type: integer
                    storage:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        size:
                          description: 'Initial size of the volume for the built-in repository, binary logs until they are uploaded, and one copy of the data during a full backup. Immutable after the first kubectl apply. Default: "8Gi".'
                          x-kubernetes-preserve-unknown-fields: true
                        class:
                          description: "Its StorageClass; empty for the cluster's default. Immutable after the first kubectl apply. Default: \"\"."
                          type: string
                        growTo:
                          description: 'The operator expands smaller volumes to this size, without a restart. Empty: they keep their size. Default: "".'
                          x-kubernetes-preserve-unknown-fields: true
                    serviceAccount:
                      description: 'An existing ServiceAccount for the backup pod, whose cloud identity may use the repository. Default: "".'
                      type: string
                    resources:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        cpu:
                          description: 'CPU request of the backup container. Default: "50m".'
                          x-kubernetes-preserve-unknown-fields: true
                        memory:
                          description: 'Memory request and limit of the backup container. Default: "1280Mi".'
                          x-kubernetes-preserve-unknown-fields: true
                restore:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    repository:
                      description: 'A new installation starts with the data in this restic repository. Empty: it starts without data. Default: "".'
                      type: string
                    until:
                      description: 'For point-in-time recovery: a time with its zone, or the GTID before which to stop. Empty or `now`: the latest state. Default: "".'
                      type: string
                    cluster:
                      description: 'ID of the cluster, if the repository holds several. With shards, one for each, separated by commas. Default: "".'
                      type: string
                    events:
                      description: 'Whether scheduled events wait for `holdfast resume --events`. `auto`: they do with `restore.until` or `restore.staging`. One of auto, hold, run. Default: "auto".'
                      type: string
                    staging:
                      description: "Makes the installation a staging copy: none of the original's passwords work, events are held, and `backup.repository` is refused. Default: false."
                      type: boolean
                    serviceAccount:
                      description: 'An existing ServiceAccount whose cloud identity may use that repository. The MySQL pods have it while `restore.repository` is set. Default: "".'
                      type: string
                monitoring:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    mysqlExporter:
                      description: "Runs Prometheus's mysqld_exporter beside each member. A change restarts the members. Default: false."
                      type: boolean
                    runbookUrl:
                      description: "Where your team reads the runbook. An alert's `runbook_url` is this URL with the anchor of its section. Default: \"docs/guides/monitoring.md\"."
                      type: string
                    prometheusNamespace:
                      description: 'The namespace of Prometheus. The network policies let its pods reach the metrics ports. Default: "".'
                      type: string
                    podMonitor:
                      description: "Adds a PodMonitor. Requires the Prometheus Operator. Default: false."
                      type: boolean
                    prometheusRule:
                      description: "Adds a PrometheusRule with the alerts. Requires the Prometheus Operator. Default: false."
                      type: boolean
                    grafanaDashboard:
                      description: "Adds a ConfigMap with the dashboard, for Grafana's sidecar. Default: false."
                      type: boolean
                    labels:
                      description: "Labels of the PodMonitor, the PrometheusRule and the dashboard, for the selectors of Prometheus and Grafana. Default: {}."
                      x-kubernetes-preserve-unknown-fields: true
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              description: The state of the installation, as the controller last saw it.
              default:
                observedGeneration: -1
                conditions:
                  - type: Ready
                    status: "False"
                    reason: AwaitingController
                    message: The controller has not seen this resource yet
              properties:
                observedGeneration:
                  type: integer
                  description: The generation that the status is about.
                primary:
                  type: string
                  description: The primary of shard 0.
                members:
                  type: string
                  description: The ready MySQL members of all shards, such as 2/3.
                lastBackup:
                  type: string
                  description: When the latest verified full backup was taken, in the shard with the oldest one.
                restorable:
                  type: object
                  description: The latest period to which every shard can be restored with restore.until.
                  properties:
                    from:
                      type: string
                      description: The earliest time.
                    until:
                      type: string
                      description: The latest time. It is refreshed about once a minute.
                conditions:
                  type: array
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        type: string
                        description: Ready, Available, Reconciling, Stalled, Degraded or BackupsCurrent.
                      status:
                        type: string
                        description: True or False.
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                      lastTransitionTime:
                        type: string
                        format: date-time
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
