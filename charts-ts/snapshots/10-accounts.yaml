apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
rules:
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - list
      - watch
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - secrets
    verbs:
      - create
  - apiGroups:
      - ""
    resourceNames:
      - holdfast-passwords
      - holdfast-tls
    resources:
      - secrets
    verbs:
      - get
      - patch
  - apiGroups:
      - ""
    resources:
      - configmaps
    verbs:
      - create
  - apiGroups:
      - ""
    resourceNames:
      - holdfast-state
    resources:
      - configmaps
    verbs:
      - get
      - patch
  - apiGroups:
      - coordination.k8s.io
    resources:
      - leases
    verbs:
      - create
  - apiGroups:
      - coordination.k8s.io
    resourceNames:
      - holdfast-operator
    resources:
      - leases
    verbs:
      - get
      - update
  - apiGroups:
      - ""
    resources:
      - events
    verbs:
      - create
  - apiGroups:
      - ""
    resources:
      - persistentvolumeclaims
    verbs:
      - list
      - delete
  - apiGroups:
      - ""
    resourceNames:
      - data-mysql-0
      - data-mysql-1
      - data-mysql-2
      - archive-backup-0
    resources:
      - persistentvolumeclaims
    verbs:
      - patch
  - apiGroups:
      - apps
    resourceNames:
      - mysql
      - redis
      - sentinel
      - backup
    resources:
      - statefulsets
    verbs:
      - get
  - apiGroups:
      - apps
    resourceNames:
      - web
      - edge
    resources:
      - deployments
    verbs:
      - get
  - apiGroups:
      - apps
    resourceNames:
      - web
      - edge
    resources:
      - deployments/scale
    verbs:
      - patch
  - apiGroups:
      - apps
    resourceNames:
      - redis
      - sentinel
    resources:
      - statefulsets/scale
    verbs:
      - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/name: holdfast
  name: operator
  namespace: holdfast
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: operator
subjects:
  - kind: ServiceAccount
    name: operator
    namespace: holdfast
