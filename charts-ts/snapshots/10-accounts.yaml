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
      - holdfast-history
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
      - watch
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
      - reader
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
      - reader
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
---
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/component: maintenance
    app.kubernetes.io/name: holdfast
  name: maintenance
  namespace: holdfast
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/component: maintenance
    app.kubernetes.io/name: holdfast
  name: maintenance
  namespace: holdfast
rules:
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - list
      - patch
  - apiGroups:
      - ""
    resources:
      - pods/exec
    verbs:
      - get
      - create
  - apiGroups:
      - ""
    resourceNames:
      - mysql-0
      - mysql-1
      - mysql-2
    resources:
      - pods
    verbs:
      - delete
  - apiGroups:
      - ""
    resourceNames:
      - holdfast-passwords
    resources:
      - secrets
    verbs:
      - get
      - watch
      - patch
  - apiGroups:
      - ""
    resourceNames:
      - holdfast-tls
    resources:
      - secrets
    verbs:
      - get
      - watch
  - apiGroups:
      - coordination.k8s.io
    resourceNames:
      - holdfast-operator
    resources:
      - leases
    verbs:
      - get
  - apiGroups:
      - apps
    resourceNames:
      - operator
    resources:
      - deployments
    verbs:
      - get
      - watch
      - patch
  - apiGroups:
      - apps
    resourceNames:
      - mysql
      - backup
    resources:
      - statefulsets
    verbs:
      - get
      - watch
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
      - holdfast-maintenance
      - holdfast-state
    resources:
      - configmaps
    verbs:
      - get
      - watch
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
      - holdfast-maintenance
    resources:
      - leases
    verbs:
      - get
      - patch
  - apiGroups:
      - ""
    resourceNames:
      - edge
    resources:
      - services
    verbs:
      - get
  - apiGroups:
      - apps
    resourceNames:
      - web
    resources:
      - deployments
    verbs:
      - get
      - watch
      - patch
  - apiGroups:
      - apps
    resourceNames:
      - edge
    resources:
      - deployments
    verbs:
      - get
      - watch
  - apiGroups:
      - apps
    resourceNames:
      - redis
      - sentinel
      - reader
      - gateway
    resources:
      - statefulsets
    verbs:
      - get
      - watch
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
      - reader
    resources:
      - statefulsets/scale
    verbs:
      - patch
  - apiGroups:
      - ""
    resourceNames:
      - holdfast-migration
    resources:
      - secrets
    verbs:
      - get
      - watch
      - patch
      - delete
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/component: maintenance
    app.kubernetes.io/name: holdfast
  name: maintenance
  namespace: holdfast
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: maintenance
subjects:
  - kind: ServiceAccount
    name: maintenance
    namespace: holdfast
