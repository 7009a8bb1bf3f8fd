apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
  name: web
  namespace: holdfast
spec:
  clusterIP: None
  ports:
    - name: web
      port: 8080
      protocol: TCP
      targetPort: web
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
    holdfast/in-service: yes
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
  name: web-ready
  namespace: holdfast
spec:
  ports:
    - name: web
      port: 8080
      protocol: TCP
      targetPort: web
  selector:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
    holdfast/in-service: yes
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
  name: web
  namespace: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: web
      app.kubernetes.io/name: holdfast
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    holdfast/initial-replicas: "3"
  labels:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
  name: web
  namespace: holdfast
spec:
  minReadySeconds: 2
  selector:
    matchLabels:
      app.kubernetes.io/component: web
      app.kubernetes.io/name: holdfast
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/component: web
        app.kubernetes.io/name: holdfast
        holdfast/in-service: yes
    spec:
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
            - service
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: status.podIP
            - name: HOST
              value: 0.0.0.0
            - name: NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: UV_THREADPOOL_SIZE
              value: "16"
            - name: PORT
              value: "8080"
            - name: METRICS_PORT
              value: "9090"
            - name: MYSQL_MEMBERS
              value: mysql-0=mysql-0.mysql.holdfast.svc.cluster.local:3306/33062,mysql-1=mysql-1.mysql.holdfast.svc.cluster.local:3306/33062,mysql-2=mysql-2.mysql.holdfast.svc.cluster.local:3306/33062
            - name: REDIS_SENTINELS
              value: sentinel-0.holdfast.svc.cluster.local:26379,sentinel-1.holdfast.svc.cluster.local:26379,sentinel-2.holdfast.svc.cluster.local:26379
            - name: REDIS_SENTINELS_FILE
              value: /etc/holdfast-redis/redis-sentinels
            - name: CACHE_MEMORY_MB
              value: "16"
            - name: LOG_LEVEL
              value: info
            - name: MYSQL_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
            - name: REDIS_CA
              valueFrom:
                secretKeyRef:
                  key: ca.crt
                  name: holdfast-tls
            - name: MYSQL_SERVICE_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: holdfast_service
                  name: holdfast-passwords
            - name: REDIS_PASSWORD
              valueFrom:
                secretKeyRef:
                  key: redis_service
                  name: holdfast-passwords
            - name: COOKIE_SECRET
              valueFrom:
                secretKeyRef:
                  key: cookie
                  name: holdfast-passwords
            - name: API_SERVICE_HOSTS
              value: edge.holdfast.svc.cluster.local,web.holdfast.svc.cluster.local,web-ready.holdfast.svc.cluster.local
          image: holdfast:dev
          imagePullPolicy: IfNotPresent
          lifecycle:
            preStop:
              exec:
                command:
                  - sleep
                  - "3"
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: web
            periodSeconds: 10
            timeoutSeconds: 5
          name: web
          ports:
            - containerPort: 8080
              name: web
            - containerPort: 9090
              name: metrics
          readinessProbe:
            failureThreshold: 3
            httpGet:
              path: /readyz
              port: web
            periodSeconds: 1
            timeoutSeconds: 5
          resources:
            limits:
              memory: 320Mi
            requests:
              cpu: 150m
              memory: 320Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            failureThreshold: 3600
            httpGet:
              path: /api/property?limit=1
              port: web
            periodSeconds: 1
            timeoutSeconds: 3
          volumeMounts:
            - mountPath: /tmp
              name: tmp
            - mountPath: /etc/holdfast-redis
              name: discovery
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
              memory: 320Mi
            requests:
              cpu: 150m
              memory: 320Mi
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
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 30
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
              app.kubernetes.io/component: web
              app.kubernetes.io/name: holdfast
          matchLabelKeys:
            - pod-template-hash
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: web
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
            items:
              - key: redis-sentinels
                path: redis-sentinels
            name: holdfast-state
            optional: true
          name: discovery
        - configMap:
            name: member-hosts
          name: member-hosts
        - emptyDir:
            sizeLimit: 1Mi
          name: hosts
