# WordPress on holdfast. Apply it in the namespace that has the Secret database-wordpress.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: wordpress
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 2Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: wordpress
spec:
  # Uploads and plugins are files. More replicas need a ReadWriteMany volume.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: wordpress
  template:
    metadata:
      labels:
        app.kubernetes.io/name: wordpress
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # www-data
        runAsUser: 33
        runAsGroup: 33
        fsGroup: 33
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
        # Lets Apache listen on port 80 without a capability.
        sysctls:
          - name: net.ipv4.ip_unprivileged_port_start
            value: '80'
      containers:
        - name: wordpress
          image: wordpress:7-apache
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          env:
            # The Service gateway, in holdfast's namespace.
            - name: GATEWAY_HOST
              valueFrom:
                secretKeyRef: { name: database-wordpress, key: host }
            - name: GATEWAY_PORT
              valueFrom:
                secretKeyRef: { name: database-wordpress, key: port }
            - name: WORDPRESS_DB_HOST
              value: $(GATEWAY_HOST):$(GATEWAY_PORT)
            - name: WORDPRESS_DB_NAME
              valueFrom:
                secretKeyRef: { name: database-wordpress, key: database }
            - name: WORDPRESS_DB_USER
              valueFrom:
                secretKeyRef: { name: database-wordpress, key: user }
            - name: WORDPRESS_DB_PASSWORD
              valueFrom:
                secretKeyRef: { name: database-wordpress, key: password }
            # Encrypts the connection. WordPress does not verify the certificate.
            - name: WORDPRESS_CONFIG_EXTRA
              value: define('MYSQL_CLIENT_FLAGS', MYSQLI_CLIENT_SSL);
          ports:
            - name: http
              containerPort: 80
          # A probe that queried the database would take the pod out of service during a failover.
          readinessProbe:
            tcpSocket:
              port: http
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - name: files
              mountPath: /var/www/html
      volumes:
        - name: files
          persistentVolumeClaim:
            claimName: wordpress
---
apiVersion: v1
kind: Service
metadata:
  name: wordpress
spec:
  selector:
    app.kubernetes.io/name: wordpress
  ports:
    - name: http
      port: 80
      targetPort: http
