{{- range $namespace, $secrets := include "holdfast.copies" . | fromJson }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-{{ $.Release.Namespace }}
  namespace: "{{ $namespace }}"
  labels:
    app.kubernetes.io/name: holdfast
rules:
  - apiGroups:
      - ""
    resources:
      - secrets
    verbs:
      - create
  - apiGroups:
      - ""
    resources:
      - secrets
    resourceNames: {{ toJson $secrets }}
    verbs:
      - get
      - watch
      - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-{{ $.Release.Namespace }}
  namespace: "{{ $namespace }}"
  labels:
    app.kubernetes.io/name: holdfast
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-{{ $.Release.Namespace }}
subjects:
  - kind: ServiceAccount
    name: maintenance
    namespace: "{{ $.Release.Namespace }}"
{{- end }}
