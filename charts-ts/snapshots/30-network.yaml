apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: nothing-else
  namespace: holdfast
spec:
  podSelector: {}
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: mysql
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 3306
          protocol: TCP
        - port: 33062
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
      ports:
        - port: 3306
          protocol: TCP
        - port: 33062
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: web
              app.kubernetes.io/name: holdfast
      ports:
        - port: 3306
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: gateway
              app.kubernetes.io/name: holdfast
      ports:
        - port: 3306
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 3306
          protocol: TCP
        - port: 33062
          protocol: TCP
        - port: 3310
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: maintenance
              app.kubernetes.io/name: holdfast
      ports:
        - port: 3306
          protocol: TCP
    - from:
        - namespaceSelector:
            matchLabels:
              holdfast/client: mysql
          podSelector:
            matchLabels:
              holdfast/client: mysql
      ports:
        - port: 3306
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: backup
              app.kubernetes.io/name: holdfast
      ports:
        - port: 3306
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: mysql
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: redis
    app.kubernetes.io/name: holdfast
  name: redis
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 6379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 26379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
      ports:
        - port: 6379
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
      ports:
        - port: 6379
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: web
              app.kubernetes.io/name: holdfast
      ports:
        - port: 6379
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: redis
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: sentinel
    app.kubernetes.io/name: holdfast
  name: sentinel
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 6379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 26379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
      ports:
        - port: 26379
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
      ports:
        - port: 26379
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: web
              app.kubernetes.io/name: holdfast
      ports:
        - port: 26379
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 26379
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: sentinel
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: web
    app.kubernetes.io/name: holdfast
  name: web
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 3306
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 6379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: redis
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 26379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: edge
              app.kubernetes.io/name: holdfast
      ports:
        - port: 8080
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 8080
          protocol: TCP
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              holdfast/client: metrics
      ports:
        - port: 9090
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: web
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: edge
    app.kubernetes.io/name: holdfast
  name: edge
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 8080
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: web
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 8081
          protocol: TCP
    - ports:
        - port: 8080
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: edge
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 3306
          protocol: TCP
        - port: 33062
          protocol: TCP
        - port: 3310
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 8080
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 26379
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: sentinel
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 8080
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: web
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 8081
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: edge
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 9090
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: gateway
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
        - port: 8443
          protocol: TCP
        - port: 16443
          protocol: TCP
    - ports:
        - port: 8080
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: backup
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 8080
          protocol: TCP
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: maintenance
              app.kubernetes.io/name: holdfast
      ports:
        - port: 8080
          protocol: TCP
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              holdfast/client: metrics
      ports:
        - port: 8080
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: operator
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: maintenance
    app.kubernetes.io/name: holdfast
  name: maintenance
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 3306
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 8080
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
    - ports:
        - port: 443
          protocol: TCP
        - port: 6443
          protocol: TCP
        - port: 8443
          protocol: TCP
        - port: 16443
          protocol: TCP
  ingress:
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              holdfast/client: metrics
      ports:
        - port: 9090
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: maintenance
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: gateway
    app.kubernetes.io/name: holdfast
  name: gateway
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 3306
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 9090
          protocol: TCP
    - from:
        - namespaceSelector: {}
      ports:
        - port: 3306
          protocol: TCP
        - port: 3307
          protocol: TCP
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              holdfast/client: metrics
      ports:
        - port: 9090
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: gateway
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: backup
    app.kubernetes.io/name: holdfast
  name: backup
  namespace: holdfast
spec:
  egress:
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353
          protocol: UDP
        - port: 5353
          protocol: TCP
    - ports:
        - port: 3306
          protocol: TCP
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: mysql
              app.kubernetes.io/name: holdfast
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/name: holdfast
      ports:
        - port: 8080
          protocol: TCP
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              holdfast/client: metrics
      ports:
        - port: 8080
          protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/component: backup
      app.kubernetes.io/name: holdfast
  policyTypes:
    - Ingress
    - Egress
---
# NAME: mysql-0, mysql-1, mysql-2
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
  name: NAME
  namespace: holdfast
spec:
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
    - name: sync-proxy
      port: 3310
      protocol: TCP
      targetPort: sync-proxy
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: mysql
    app.kubernetes.io/name: holdfast
    statefulset.kubernetes.io/pod-name: NAME
