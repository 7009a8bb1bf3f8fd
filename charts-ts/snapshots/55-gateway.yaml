apiVersion: v1
data:
  GATEWAY_FLOW_CONTROL_SECONDS: "2"
  GATEWAY_GTID_TAGS: yes
  GATEWAY_STALE_READ_SECONDS: "300"
  GATEWAY_WARMING_PERCENT: "20"
  LOG_LEVEL: info
  MYSQL_MEMBERS_1: mysql-0=mysql-0.mysql.holdfast-shard-1.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-1.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-1.svc.cluster.local:3306/33062
  MYSQL_MEMBERS_2: mysql-0=mysql-0.mysql.holdfast-shard-2.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-2.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-2.svc.cluster.local:3306/33062
  MYSQL_MEMBERS_3: mysql-0=mysql-0.mysql.holdfast-shard-3.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-3.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-3.svc.cluster.local:3306/33062
  MYSQL_MEMBERS_4: mysql-0=mysql-0.mysql.holdfast-shard-4.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-4.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-4.svc.cluster.local:3306/33062
  MYSQL_MEMBERS_5: mysql-0=mysql-0.mysql.holdfast-shard-5.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-5.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-5.svc.cluster.local:3306/33062
  MYSQL_MEMBERS_6: mysql-0=mysql-0.mysql.holdfast-shard-6.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-6.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-6.svc.cluster.local:3306/33062
  MYSQL_MEMBERS_7: mysql-0=mysql-0.mysql.holdfast-shard-7.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast-shard-7.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast-shard-7.svc.cluster.local:3306/33062
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: gateway
    app.kubernetes.io/name: holdfast
  name: gateway
  namespace: holdfast
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: gateway
    app.kubernetes.io/name: holdfast
  name: gateway
  namespace: holdfast
spec:
  ports:
    - appProtocol: mysql
      name: mysql
      port: 3306
      protocol: TCP
      targetPort: mysql
    - appProtocol: mysql
      name: mysql-read
      port: 3307
      protocol: TCP
      targetPort: mysql-read
  selector:
    app.kubernetes.io/component: gateway
    app.kubernetes.io/name: holdfast
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: gateway
    app.kubernetes.io/name: holdfast
  name: gateway
  namespace: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: gateway
      app.kubernetes.io/name: holdfast
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    app.kubernetes.io/component: gateway
    app.kubernetes.io/name: holdfast
  name: gateway
  namespace: holdfast
spec:
  podManagementPolicy: Parallel
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/component: gateway
      app.kubernetes.io/name: holdfast
  serviceName: gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/component: gateway
        app.kubernetes.io/name: holdfast
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: mysql
                    app.kubernetes.io/name: holdfast
                topologyKey: kubernetes.io/hostname
              weight: 100
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: mysql
                    app.kubernetes.io/name: holdfast
                    holdfast/role: primary
                topologyKey: kubernetes.io/hostname
              weight: 100
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: gateway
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
            - -c
            - 'case $POD_IP in *:*) HOST=:: ;; esac; exec "$@"'
            - sh
            - sh
            - -c
            - export GATEWAY_INDEX="${POD_NAME##*-}"; exec node --max-semi-space-size=4 run.ts gateway
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: HOST
              value: 0.0.0.0
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: GATEWAY_PORT
              value: "3306"
            - name: GATEWAY_READ_PORT
              value: "3307"
            - name: METRICS_PORT
              value: "9090"
            - name: GATEWAY_HOLD_SECONDS
              value: "45"
            - name: GATEWAY_GRACE_SECONDS
              value: "120"
            - name: GATEWAY_DRAIN_SECONDS
              value: "55"
            - name: GATEWAY_CERTIFICATE
              value: /etc/holdfast-tls/tls.crt
            - name: GATEWAY_KEY
              value: /etc/holdfast-tls/tls.key
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: MYSQL_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
            - name: SITE
              valueFrom:
                configMapKeyRef:
                  key: site
                  name: holdfast-state
                  optional: true
            - name: GATEWAY_SETTINGS
              value: /etc/holdfast
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          lifecycle:
            preStop:
              exec:
                command:
                  - sleep
                  - "5"
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
          name: gateway
          ports:
            - containerPort: 3306
              name: mysql
            - containerPort: 3307
              name: mysql-read
            - containerPort: 9090
              name: metrics
          readinessProbe:
            failureThreshold: 1
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 9
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 150m
              memory: 384Mi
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
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - mountPath: /etc/holdfast-tls
              name: certificate
              readOnly: true
            - mountPath: /etc/holdfast
              name: settings
              readOnly: true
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
              memory: 384Mi
            requests:
              cpu: 150m
              memory: 384Mi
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
            - env -u MYSQL_OPERATOR_PASSWORD bash /etc/holdfast-hosts/hosts.sh watch /etc/hosts & exec "$@"
            - sh
            - node
            - run.ts
            - install-procedures
          env:
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: MYSQL_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
            - name: MYSQL_OPERATOR_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_operator
                  name: holdfast-passwords
            - name: GATEWAY_SETTINGS
              value: /etc/holdfast
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          name: procedures
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 150m
              memory: 384Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - mountPath: /etc/holdfast
              name: settings
              readOnly: true
            - mountPath: /etc/holdfast-hosts
              name: member-hosts
              readOnly: true
            - mountPath: /etc/hosts
              name: hosts
              subPath: hosts
      priorityClassName: holdfast-service
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 190
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: gateway
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: gateway
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - name: certificate
          secret:
            defaultMode: 288
            items:
              - key: ca.crt
                path: ca.crt
              - key: gateway.crt
                path: tls.crt
              - key: gateway.key
                path: tls.key
            secretName: holdfast-tls
        - name: settings
          projected:
            defaultMode: 288
            sources:
              - configMap:
                  name: gateway
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD
                  name: holdfast-passwords
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_1
                    - key: ca.crt
                      path: MYSQL_CA_1
                  name: holdfast-shard-1
                  optional: true
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_2
                    - key: ca.crt
                      path: MYSQL_CA_2
                  name: holdfast-shard-2
                  optional: true
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_3
                    - key: ca.crt
                      path: MYSQL_CA_3
                  name: holdfast-shard-3
                  optional: true
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_4
                    - key: ca.crt
                      path: MYSQL_CA_4
                  name: holdfast-shard-4
                  optional: true
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_5
                    - key: ca.crt
                      path: MYSQL_CA_5
                  name: holdfast-shard-5
                  optional: true
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_6
                    - key: ca.crt
                      path: MYSQL_CA_6
                  name: holdfast-shard-6
                  optional: true
              - secret:
                  items:
                    - key: holdfast_service
                      path: MYSQL_SERVICE_PASSWORD_7
                    - key: ca.crt
                      path: MYSQL_CA_7
                  name: holdfast-shard-7
                  optional: true
        - configMap:
            name: member-hosts
          name: member-hosts
        - emptyDir:
            sizeLimit: 1Mi
          name: hosts
  updateStrategy:
    type: RollingUpdate
