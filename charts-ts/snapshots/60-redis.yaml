apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
  name: redis
  namespace: holdfast
spec:
  clusterIP: None
  ports:
    - name: redis
      port: 6379
      protocol: TCP
      targetPort: redis
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
---
# NAME: redis-0, redis-1, redis-2, redis-3, redis-4, redis-5, redis-6, redis-7, redis-8
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
  name: NAME
  namespace: holdfast
spec:
  ports:
    - name: redis
      port: 6379
      protocol: TCP
      targetPort: redis
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
    statefulset.kubernetes.io/pod-name: NAME
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
  name: sentinel
  namespace: holdfast
spec:
  clusterIP: None
  ports:
    - name: sentinel
      port: 26379
      protocol: TCP
      targetPort: sentinel
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
---
# NAME: sentinel-0, sentinel-1, sentinel-2, sentinel-3, sentinel-4, sentinel-5, sentinel-6, sentinel-7, sentinel-8
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
  name: NAME
  namespace: holdfast
spec:
  ports:
    - name: sentinel
      port: 26379
      protocol: TCP
      targetPort: sentinel
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
    statefulset.kubernetes.io/pod-name: NAME
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
  name: redis
  namespace: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: redis
      app.kubernetes.io/name: holdfast
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
  name: sentinel
  namespace: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/component: sentinel
      app.kubernetes.io/name: holdfast
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    holdfast/initial-replicas: "3"
  labels:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
  name: redis
  namespace: holdfast
spec:
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Delete
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/component: redis
      app.kubernetes.io/name: holdfast
  serviceName: redis
  template:
    metadata:
      annotations:
        holdfast/configuration: (digest)
      labels:
        app.kubernetes.io/component: redis
        app.kubernetes.io/name: holdfast
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: redis
                    app.kubernetes.io/name: holdfast
                topologyKey: kubernetes.io/hostname
              weight: 100
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: redis
                    app.kubernetes.io/name: holdfast
                topologyKey: topology.kubernetes.io/zone
              weight: 100
      automountServiceAccountToken: false
      containers:
        - command:
            - sh
            - /etc/holdfast/redis.sh
          env:
            - name: CACHE
              value: sentinel
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: SERVERS_DOMAIN
              value: holdfast.svc.cluster.local
            - name: REDIS_PORT
              value: "6379"
            - name: SENTINEL_PORT
              value: "26379"
            - name: MASTER_NAME
              value: holdfast
          image: redis:8.10
          imagePullPolicy: IfNotPresent
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - /etc/holdfast/redis-prestop.sh
          name: redis
          ports:
            - containerPort: 6379
              name: redis
          resources:
            limits:
              memory: 192Mi
            requests:
              cpu: 50m
              memory: 192Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            exec:
              command:
                - sh
                - -c
                - . /etc/holdfast/access.sh; redis_cli PING
            failureThreshold: 100
            periodSeconds: 3
            timeoutSeconds: 10
          volumeMounts:
            - mountPath: /run/redis
              name: run
            - mountPath: /data
              name: nothing
            - mountPath: /etc/holdfast
              name: settings
              readOnly: true
            - mountPath: /etc/holdfast-passwords
              name: passwords
              readOnly: true
            - mountPath: /etc/holdfast-tls
              name: certificate
              readOnly: true
      dnsConfig:
        options:
          - name: ndots
            value: "2"
          - name: timeout
            value: "1"
          - name: attempts
            value: "3"
      enableServiceLinks: false
      priorityClassName: holdfast-service
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - configMap:
            name: redis
          name: settings
        - name: passwords
          secret:
            defaultMode: 288
            items:
              - key: redis
                path: redis
              - key: redis_service
                path: redis_service
            secretName: holdfast-passwords
        - name: certificate
          secret:
            defaultMode: 288
            items:
              - key: ca.crt
                path: ca.crt
              - key: redis.crt
                path: tls.crt
              - key: redis.key
                path: tls.key
            secretName: holdfast-tls
        - emptyDir:
            medium: Memory
            sizeLimit: 16Mi
          name: run
        - emptyDir:
            sizeLimit: 16Mi
          name: nothing
  updateStrategy:
    type: RollingUpdate
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        labels:
          app.kubernetes.io/component: redis
          app.kubernetes.io/name: holdfast
        name: sentinel
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 64Mi
        volumeMode: Filesystem
      status:
        phase: Pending
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  annotations:
    holdfast/initial-replicas: "3"
  labels:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
  name: sentinel
  namespace: holdfast
spec:
  minReadySeconds: 5
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/component: sentinel
      app.kubernetes.io/name: holdfast
  serviceName: sentinel
  template:
    metadata:
      annotations:
        holdfast/configuration: (digest)
      labels:
        app.kubernetes.io/component: sentinel
        app.kubernetes.io/name: holdfast
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/component: sentinel
                    app.kubernetes.io/name: holdfast
                topologyKey: topology.kubernetes.io/zone
              weight: 100
      automountServiceAccountToken: false
      containers:
        - command:
            - sh
            - /etc/holdfast/sentinel.sh
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.name
            - name: SERVERS_DOMAIN
              value: holdfast.svc.cluster.local
            - name: REDIS_PORT
              value: "6379"
            - name: SENTINEL_PORT
              value: "26379"
            - name: MASTER_NAME
              value: holdfast
          image: redis:8.10
          imagePullPolicy: IfNotPresent
          name: sentinel
          ports:
            - containerPort: 26379
              name: sentinel
          resources:
            limits:
              memory: 64Mi
            requests:
              cpu: 20m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - mountPath: /data
              name: state
            - mountPath: /etc/holdfast
              name: settings
              readOnly: true
            - mountPath: /etc/holdfast-passwords
              name: passwords
              readOnly: true
            - mountPath: /etc/holdfast-tls
              name: certificate
              readOnly: true
      dnsConfig:
        options:
          - name: ndots
            value: "2"
          - name: timeout
            value: "1"
          - name: attempts
            value: "3"
      enableServiceLinks: false
      priorityClassName: holdfast-service
      securityContext:
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 999
        runAsNonRoot: true
        runAsUser: 999
        seccompProfile:
          type: RuntimeDefault
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
          maxSkew: 1
          nodeTaintsPolicy: Honor
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      volumes:
        - configMap:
            name: redis
          name: settings
        - name: passwords
          secret:
            defaultMode: 288
            items:
              - key: redis
                path: redis
              - key: redis_service
                path: redis_service
            secretName: holdfast-passwords
        - name: certificate
          secret:
            defaultMode: 288
            items:
              - key: ca.crt
                path: ca.crt
              - key: sentinel.crt
                path: tls.crt
              - key: sentinel.key
                path: tls.key
            secretName: holdfast-tls
        - emptyDir:
            sizeLimit: 16Mi
          name: state
  updateStrategy:
    type: RollingUpdate
