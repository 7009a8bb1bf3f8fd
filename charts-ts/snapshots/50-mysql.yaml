apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql
  namespace: holdfast
spec:
  clusterIP: None
  ports:
    - appProtocol: mysql
      name: mysql
      port: 3306
      protocol: TCP
      targetPort: mysql
    - appProtocol: mysql
      name: mysql-admin
      port: 33062
      protocol: TCP
      targetPort: mysql-admin
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql-primary
  namespace: holdfast
spec:
  ports:
    - appProtocol: mysql
      name: mysql
      port: 3306
      protocol: TCP
      targetPort: mysql
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
    holdfast/in-service: yes
    holdfast/role: primary
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql-replicas
  namespace: holdfast
spec:
  ports:
    - appProtocol: mysql
      name: mysql
      port: 3306
      protocol: TCP
      targetPort: mysql
  selector:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
    holdfast/in-service: yes
    holdfast/role: replica
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql
  namespace: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: mysql
      app.kubernetes.io/name: holdfast
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql
  namespace: holdfast
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/component: mysql
      app.kubernetes.io/name: holdfast
  serviceName: mysql
  template:
    metadata:
      annotations:
        holdfast/cluster-domain: cluster.local
        holdfast/configuration: (digest)
        kubectl.kubernetes.io/default-container: mysql
      labels:
        app.kubernetes.io/component: mysql
        app.kubernetes.io/name: holdfast
        holdfast/in-service: yes
    spec:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app.kubernetes.io/component: mysql
                  app.kubernetes.io/name: holdfast
              topologyKey: kubernetes.io/arch
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: mysql
                    app.kubernetes.io/name: holdfast
                topologyKey: topology.kubernetes.io/zone
              weight: 100
      automountServiceAccountToken: false
      containers:
        - command:
            - sh
            - -c
            - bash /etc/holdfast-hosts/hosts.sh watch /etc/hosts & exec "$@"
            - sh
            - sh
            - /etc/holdfast/mysql.sh
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: POD_UID
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.uid
            - name: POD_IP
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: SITE
              valueFrom:
                configMapKeyRef:
                  key: site
                  name: holdfast-state
                  optional: true
            - name: MEMBERS
              value: mysql-0 mysql-1 mysql-2
            - name: MEMBERS_DOMAIN
              value: mysql.holdfast.svc.cluster.local
            - name: MYSQL_ADMIN_PORT
              value: "33062"
            - name: MYSQL_SUPERVISOR_USER
              value: holdfast_supervisor
            - name: MYSQL_REPLICATION_USER
              value: holdfast_replication
            - name: WARM_UP_SECONDS
              value: "600"
            - name: READINESS_FILE
              value: /run/readiness/state
            - name: MYSQLD_EXIT_PIPE
              value: /run/readiness/running
          image: mysql:9.7
          imagePullPolicy: IfNotPresent
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - /etc/holdfast/mysql-prestop.sh
          name: mysql
          ports:
            - containerPort: 3306
              name: mysql
            - containerPort: 33062
              name: mysql-admin
          readinessProbe:
            failureThreshold: 2
            httpGet:
              path: /readyz
              port: 3310
            periodSeconds: 2
            timeoutSeconds: 10
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: 400m
              memory: 768Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /var/lib/mysql
              name: data
            - mountPath: /run/mysqld
              name: run
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/holdfast
              name: settings
              readOnly: true
            - mountPath: /etc/holdfast-passwords
              name: passwords
              readOnly: true
            - mountPath: /etc/holdfast-tls
              name: certificate
              readOnly: true
            - mountPath: /run/readiness
              name: readiness
            - mountPath: /etc/holdfast-hosts
              name: member-hosts
              readOnly: true
            - mountPath: /etc/hosts
              name: hosts
              subPath: hosts
        - command:
            - sh
            - -c
            - 'case $POD_IP in *:*) HOST=:: ;; esac; exec "$@"'
            - sh
            - sh
            - -c
            - trap 'kill $!; wait $!; exit $?' TERM; "$@" & wait $!
            - sh
            - node
            - --max-semi-space-size=1
            - --optimize-for-size
            - run.ts
            - sync-proxy
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: HOST
              value: 0.0.0.0
            - name: MYSQL_MEMBER
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: MYSQL_DATA_DIRECTORY
              value: /var/lib/mysql/data
            - name: SYNC_PROXY_STATE_FILE
              value: /run/sync-proxy/failed-syncs.json
            - name: SYNC_PROXY_PORT
              value: "3310"
            - name: READINESS_FILE
              value: /run/readiness/state
            - name: MYSQLD_EXIT_PIPE
              value: /run/readiness/running
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: sync-proxy
            periodSeconds: 10
            terminationGracePeriodSeconds: 1
            timeoutSeconds: 5
          name: sync-proxy
          ports:
            - containerPort: 3310
              name: sync-proxy
          resources:
            limits:
              memory: 128Mi
            requests:
              cpu: 100m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            failureThreshold: 300
            httpGet:
              path: /healthz
              port: sync-proxy
            periodSeconds: 1
            timeoutSeconds: 5
          volumeMounts:
            - mountPath: /var/lib/mysql
              name: data
              readOnly: true
            - mountPath: /run/sync-proxy
              name: sync-proxy
            - mountPath: /run/readiness
              name: readiness
              readOnly: true
            - mountPath: /etc/hosts
              name: hosts
              readOnly: true
              subPath: hosts
      dnsConfig:
        options:
          - name: ndots
            value: "2"
          - name: timeout
            value: "1"
          - name: attempts
            value: "3"
      enableServiceLinks: false
      hostAliases:
        - hostnames:
            - sync-proxy.mysql.holdfast.svc.cluster.local
          ip: 127.0.0.1
      initContainers:
        - command:
            - bash
            - /etc/holdfast-hosts/hosts.sh
            - create
            - /hosts/hosts
          env:
            - name: PODS_MAY_START
              valueFrom:
                configMapKeyRef:
                  key: pods-may-start
                  name: holdfast-state
          image: mysql:9.7
          imagePullPolicy: IfNotPresent
          name: hosts
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: 400m
              memory: 768Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /etc/holdfast-hosts
              name: member-hosts
              readOnly: true
            - mountPath: /hosts
              name: hosts
      priorityClassName: holdfast-data
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 630
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - configMap:
            name: mysql
          name: settings
        - name: passwords
          secret:
            defaultMode: 288
            items:
              - key: holdfast_operator
                path: holdfast_operator
              - key: holdfast_replication
                path: holdfast_replication
              - key: holdfast_service
                path: holdfast_service
              - key: holdfast_migration
                path: holdfast_migration
              - key: holdfast_supervisor
                path: holdfast_supervisor
              - key: root
                path: root
            secretName: holdfast-passwords
        - name: certificate
          secret:
            defaultMode: 288
            items:
              - key: ca.crt
                path: ca.crt
              - key: tls.crt
                path: tls.crt
              - key: tls.key
                path: tls.key
            secretName: holdfast-tls
        - emptyDir:
            medium: Memory
            sizeLimit: 1Mi
          name: run
        - emptyDir:
            sizeLimit: 1Gi
          name: tmp
        - emptyDir:
            medium: Memory
            sizeLimit: 1Mi
          name: sync-proxy
        - emptyDir:
            medium: Memory
            sizeLimit: 1Mi
          name: readiness
        - configMap:
            name: member-hosts
          name: member-hosts
        - emptyDir:
            sizeLimit: 1Mi
          name: hosts
  updateStrategy:
    type: RollingUpdate
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        labels:
          app.kubernetes.io/component: mysql
          app.kubernetes.io/name: holdfast
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 2Gi
        volumeMode: Filesystem
      status:
        phase: Pending
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/name: holdfast
  name: backup
  namespace: holdfast
spec:
  clusterIP: None
  ports:
    - name: backup
      port: 8080
      protocol: TCP
      targetPort: backup
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: backup
    app.kubernetes.io/name: holdfast
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/name: holdfast
  name: backup
  namespace: holdfast
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: backup
      app.kubernetes.io/name: holdfast
  serviceName: backup
  template:
    metadata:
      labels:
        app.kubernetes.io/component: backup
        app.kubernetes.io/name: holdfast
    spec:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app.kubernetes.io/component: mysql
                  app.kubernetes.io/name: holdfast
              topologyKey: kubernetes.io/arch
      automountServiceAccountToken: false
      containers:
        - command:
            - sh
            - -c
            - bash /etc/holdfast-hosts/hosts.sh watch /etc/hosts & exec "$@"
            - sh
            - sh
            - -c
            - 'case $POD_IP in *:*) HOST=:: ;; esac; exec "$@"'
            - sh
            - node
            - run.ts
            - backup
          env:
            - name: PATH
              value: /holdfast:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec/mysqlsh
            - name: LD_LIBRARY_PATH
              value: /holdfast
            - name: SSL_CERT_FILE
              value: /holdfast/ca-certificates.crt
            - name: BACKUP_SETTINGS_FILE
              value: /etc/holdfast-settings/settings
            - name: POD_IP
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: HOST
              value: 0.0.0.0
            - name: BACKUP_PORT
              value: "8080"
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: MYSQL_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
            - name: BACKUP_BUILT_IN_MIB
              value: "4096"
            - name: BACKUP_UPLOAD_SECONDS
              value: "30"
            - name: BACKUP_CLONE_MIB_PER_SECOND
              value: "100"
            - name: BACKUP_SCHEDULE
              value: ""
            - name: BACKUP_RETENTION_DAYS
              value: "7"
            - name: BACKUP_RETENTION_WEEKS
              value: "4"
            - name: BACKUP_FOLDER
              value: /var/lib/backup
            - name: MYSQL_SERVICE_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_service
                  name: holdfast-passwords
            - name: MYSQL_REPLICATION_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_replication
                  name: holdfast-passwords
          image: mysql:9.7
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: backup
            periodSeconds: 10
            timeoutSeconds: 5
          name: backup
          ports:
            - containerPort: 8080
              name: backup
          readinessProbe:
            httpGet:
              path: /healthz
              port: backup
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            limits:
              memory: 4608Mi
            requests:
              cpu: 50m
              memory: 1280Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            failureThreshold: 300
            httpGet:
              path: /healthz
              port: backup
            periodSeconds: 1
            timeoutSeconds: 5
          volumeMounts:
            - mountPath: /holdfast
              name: tools
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/holdfast-settings
              name: installation-settings
            - mountPath: /var/lib/backup
              name: archive
            - mountPath: /etc/holdfast-identity
              name: identity
              readOnly: true
            - mountPath: /etc/holdfast-hosts
              name: member-hosts
              readOnly: true
            - mountPath: /etc/hosts
              name: hosts
              subPath: hosts
          workingDir: /holdfast
      dnsConfig:
        options:
          - name: ndots
            value: "2"
          - name: timeout
            value: "1"
          - name: attempts
            value: "3"
      enableServiceLinks: false
      initContainers:
        - command:
            - bash
            - /etc/holdfast-hosts/hosts.sh
            - create
            - /hosts/hosts
          env:
            - name: PODS_MAY_START
              valueFrom:
                configMapKeyRef:
                  key: pods-may-start
                  name: holdfast-state
          image: mysql:9.7
          imagePullPolicy: IfNotPresent
          name: hosts
          resources:
            limits:
              memory: 4608Mi
            requests:
              cpu: 50m
              memory: 1280Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /etc/holdfast-hosts
              name: member-hosts
              readOnly: true
            - mountPath: /hosts
              name: hosts
        - command:
            - sh
            - -c
            - cp -RL /usr/local/bin/node /usr/lib/*-linux-gnu/libatomic.so.1 package.json run.ts node_modules common data /tools
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          name: copy-node
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /tools
              name: tools
        - command:
            - sh
            - -c
            - cp -RL /usr/bin/restic /etc/ssl/certs/ca-certificates.crt /tools
          image: restic/restic:0.18.1
          imagePullPolicy: IfNotPresent
          name: copy-restic
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 10m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /tools
              name: tools
      priorityClassName: holdfast-service
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      volumes:
        - emptyDir:
            sizeLimit: 1Gi
          name: tools
        - emptyDir:
            sizeLimit: 1Gi
          name: tmp
        - configMap:
            name: holdfast-settings
            optional: true
          name: installation-settings
        - name: identity
          projected:
            sources:
              - serviceAccountToken:
                  audience: holdfast-backup
                  expirationSeconds: 3600
                  path: token
              - configMap:
                  items:
                    - key: ca.crt
                      path: ca.crt
                  name: kube-root-ca.crt
        - configMap:
            name: member-hosts
          name: member-hosts
        - emptyDir:
            sizeLimit: 1Mi
          name: hosts
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        labels:
          app.kubernetes.io/component: backup
          app.kubernetes.io/name: holdfast
        name: archive
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 8Gi
        volumeMode: Filesystem
      status:
        phase: Pending
