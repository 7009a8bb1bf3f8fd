apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
spec:
  clusterIP: None
  ports:
    - name: operator
      port: 8080
      protocol: TCP
      targetPort: operator
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: operator
      app.kubernetes.io/name: holdfast
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/component: operator
      app.kubernetes.io/name: holdfast
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/component: operator
        app.kubernetes.io/name: holdfast
    spec:
      automountServiceAccountToken: true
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
            - --max-semi-space-size=4
            - --max-old-space-size=144
            - run.ts
            - operator
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: HOST
              value: 0.0.0.0
            - name: PLATFORM
              value: kubernetes
            - name: UV_THREADPOOL_SIZE
              value: "16"
            - name: NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: HOLDFAST_CLUSTER_DOMAIN
              value: cluster.local
            - name: POD_UID
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.uid
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: spec.nodeName
            - name: OPERATOR_PORT
              value: "8080"
            - name: LOG_LEVEL
              value: info
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: SYNC_PROXIES
              value: sync-proxy.mysql.holdfast.svc.cluster.local:3310,sync-proxy.mysql.holdfast.svc.cluster.local:3310,sync-proxy.mysql.holdfast.svc.cluster.local:3310
            - name: BACKUPS
              value: on
            - name: WARM_UP_SECONDS
              value: "600"
            - name: MYSQL_OPERATOR_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_operator
                  name: holdfast-passwords
                  optional: true
            - name: MYSQL_REPLICATION_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_replication
                  name: holdfast-passwords
                  optional: true
            - name: MYSQL_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
                  optional: true
            - name: PODS_MAY_START
              valueFrom:
                configMapKeyRef:
                  key: pods-may-start
                  name: holdfast-state
                  optional: true
            - name: SITE
              valueFrom:
                configMapKeyRef:
                  key: site
                  name: holdfast-state
                  optional: true
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: operator
            periodSeconds: 10
            timeoutSeconds: 5
          name: operator
          ports:
            - containerPort: 8080
              name: operator
          readinessProbe:
            httpGet:
              path: /healthz
              port: operator
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 250m
              memory: 256Mi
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
              port: operator
            periodSeconds: 1
            timeoutSeconds: 5
          volumeMounts:
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/holdfast-virtual-ip
              name: virtual-ip
              readOnly: true
            - mountPath: /etc/holdfast-certificates
              name: watched-certificates
              readOnly: true
            - mountPath: /etc/holdfast-hosts
              name: member-hosts
              readOnly: true
            - mountPath: /etc/hosts
              name: hosts
              subPath: hosts
        - command:
            - sh
            - -c
            - node run.ts migrate-schema && until node run.ts load-time-zones; do sleep 10; done && exec env -i sleep infinity
          env:
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: MYSQL_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
            - name: PODS_MAY_START
              valueFrom:
                configMapKeyRef:
                  key: pods-may-start
                  name: holdfast-state
            - name: MYSQL_SERVICE_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_service
                  name: holdfast-passwords
            - name: MYSQL_MIGRATION_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_migration
                  name: holdfast-passwords
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          name: migrations
          resources:
            limits:
              memory: 192Mi
            requests:
              cpu: 10m
              memory: 192Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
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
      initContainers:
        - command:
            - bash
            - /etc/holdfast-hosts/hosts.sh
            - create
            - /hosts/hosts
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          name: hosts
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 250m
              memory: 256Mi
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
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: operator
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 45
      tolerations:
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 10
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 10
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
          matchLabelKeys:
            - pod-template-hash
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
          matchLabelKeys:
            - pod-template-hash
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - emptyDir:
            sizeLimit: 64Mi
          name: tmp
        - configMap:
            name: holdfast-virtual-ip
            optional: true
          name: virtual-ip
        - name: watched-certificates
          projected:
            defaultMode: 288
            sources:
              - secret:
                  items:
                    - key: tls.crt
                      path: mysql.crt
                  name: holdfast-tls
                  optional: true
              - secret:
                  items:
                    - key: redis.crt
                      path: redis.crt
                  name: holdfast-tls
                  optional: true
              - secret:
                  items:
                    - key: sentinel.crt
                      path: sentinel.crt
                  name: holdfast-tls
                  optional: true
        - configMap:
            name: member-hosts
          name: member-hosts
        - emptyDir:
            sizeLimit: 1Mi
          name: hosts
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/component: maintenance
    app.kubernetes.io/name: holdfast
  name: maintenance
  namespace: holdfast
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: maintenance
      app.kubernetes.io/name: holdfast
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/component: maintenance
        app.kubernetes.io/name: holdfast
    spec:
      automountServiceAccountToken: true
      containers:
        - command:
            - sh
            - -c
            - bash /etc/holdfast-hosts/hosts.sh watch /etc/hosts & exec "$@"
            - sh
            - node
            - --max-semi-space-size=1
            - --optimize-for-size
            - --max-old-space-size=96
            - run.ts
            - maintenance
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: HOLDFAST_CLUSTER_DOMAIN
              value: cluster.local
            - name: DATABASES
              value: "[]"
            - name: HAS_GATEWAY
              value: yes
            - name: HAS_API
              value: yes
            - name: HAS_BACKUPS
              value: no
            - name: SHARED_SECRETS
              value: "[]"
            - name: FOLLOWER_MEMORY_MIB
              value: "2048"
            - name: CA_SECRET
              value: holdfast-tls
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          name: maintenance
          ports:
            - containerPort: 9090
              name: metrics
          resources:
            limits:
              memory: 2304Mi
            requests:
              cpu: 100m
              memory: 256Mi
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
            - mountPath: /etc/hosts
              name: hosts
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
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          name: hosts
          resources:
            limits:
              memory: 2304Mi
            requests:
              cpu: 100m
              memory: 256Mi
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
      priorityClassName: holdfast-service
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: maintenance
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 10
      tolerations:
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 10
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 10
      volumes:
        - configMap:
            name: member-hosts
          name: member-hosts
        - emptyDir:
            sizeLimit: 1Mi
          name: hosts
