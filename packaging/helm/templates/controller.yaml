{{- if regexMatch "^(default|kube-.*)$" .Release.Namespace }}
{{- fail "holdfast needs a dedicated namespace. Add: --namespace NAME --create-namespace" }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast-controller
  namespace: "{{ $.Release.Namespace }}"
  labels:
    app.kubernetes.io/name: holdfast-controller
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-controller
  namespace: "{{ $.Release.Namespace }}"
  labels:
    app.kubernetes.io/name: holdfast-controller
rules:
  - apiGroups:
      - mysql.holdfast
    resources:
      - holdfasts
    verbs:
      - get
      - watch
  - apiGroups:
      - mysql.holdfast
    resources:
      - holdfasts/status
    verbs:
      - update
  - apiGroups:
      - ""
    resources:
      - configmaps
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
      - get
  - apiGroups:
      - ""
    resources:
      - serviceaccounts
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - services
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
      - get
  - apiGroups:
      - rbac.authorization.k8s.io
    resources:
      - roles
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - rbac.authorization.k8s.io
    resources:
      - rolebindings
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - networking.k8s.io
    resources:
      - networkpolicies
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - policy
    resources:
      - poddisruptionbudgets
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - apps
    resources:
      - deployments
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
      - get
  - apiGroups:
      - apps
    resources:
      - statefulsets
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
      - get
  - apiGroups:
      - monitoring.coreos.com
    resources:
      - podmonitors
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - monitoring.coreos.com
    resources:
      - prometheusrules
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - persistentvolumeclaims
    verbs:
      - watch
      - list
      - delete
      - patch
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - get
      - create
      - list
      - watch
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - pods/log
    verbs:
      - get
  - apiGroups:
      - ""
    resources:
      - pods/portforward
    verbs:
      - get
      - create
  - apiGroups:
      - ""
    resources:
      - secrets
    verbs:
      - create
      - get
      - patch
      - watch
      - delete
  - apiGroups:
      - coordination.k8s.io
    resources:
      - leases
    verbs:
      - create
      - get
      - watch
      - update
      - patch
  - apiGroups:
      - ""
    resources:
      - events
    verbs:
      - create
  - apiGroups:
      - apps
    resources:
      - deployments/scale
    verbs:
      - patch
  - apiGroups:
      - apps
    resources:
      - statefulsets/scale
    verbs:
      - patch
  - apiGroups:
      - ""
    resources:
      - pods/exec
    verbs:
      - get
      - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-controller
  namespace: "{{ $.Release.Namespace }}"
  labels:
    app.kubernetes.io/name: holdfast-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-controller
subjects:
  - kind: ServiceAccount
    name: holdfast-controller
    namespace: "{{ $.Release.Namespace }}"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast-controller
  namespace: "{{ $.Release.Namespace }}"
  labels:
    app.kubernetes.io/name: holdfast-controller
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast-controller
  template:
    metadata:
      labels: {{ merge (fromJson `{"app.kubernetes.io/name":"holdfast-controller","holdfast/client":"metrics"}`) (dict "app.kubernetes.io/version" $.Chart.AppVersion) (include "holdfast.strings" (($.Values.pods).labels) | fromJson) | toJson }}
      annotations: {{ (include "holdfast.strings" (($.Values.pods).annotations) | fromJson) | toJson }}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: true
      dnsConfig:
        options:
          - name: ndots
            value: "2"
          - name: timeout
            value: "1"
          - name: attempts
            value: "3"
      tolerations: {{ concat (fromJson `{"own":[{"key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute","tolerationSeconds":10},{"key":"node.kubernetes.io/not-ready","operator":"Exists","effect":"NoExecute","tolerationSeconds":10}]}`).own (include "holdfast.tolerations" $ | fromJsonArray) | toJson }}
      securityContext: {{ ternary (fromJson `{"runAsNonRoot":true,"fsGroupChangePolicy":"OnRootMismatch","seccompProfile":{"type":"RuntimeDefault"}}`) (fromJson `{"runAsNonRoot":true,"runAsUser":1000,"runAsGroup":1000,"fsGroup":1000,"fsGroupChangePolicy":"OnRootMismatch","seccompProfile":{"type":"RuntimeDefault"}}`) (eq (toString (($.Values.cluster).assignsUserIds)) "true") | toJson }}
      serviceAccountName: holdfast-controller
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 10
      imagePullSecrets: {{ include "holdfast.pullSecrets" $ }}
      nodeSelector: {{ (include "holdfast.strings" (($.Values.scheduling).nodeSelector) | fromJson) | toJson }}
      containers:
        - image: {{ include "holdfast.image" $ | quote }}
          imagePullPolicy: {{ ($.Values.imagePullPolicy) | default "IfNotPresent" | quote }}
          resources:
            requests:
              cpu: 20m
              memory: 192Mi
            limits:
              memory: 768Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          name: controller
          command:
            - node
            - --max-semi-space-size=1
            - --optimize-for-size
            - --max-old-space-size=192
            - run.ts
            - controller
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  apiVersion: v1
                  fieldPath: metadata.namespace
            - name: CONTROLLER_IMAGE
              value: {{ include "holdfast.image" $ | quote }}
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-controller
  namespace: "{{ $.Release.Namespace }}"
  labels:
    app.kubernetes.io/name: holdfast-controller
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast-controller
  policyTypes:
    - Ingress
    - Egress
  egress:
    - {}
{{- if (ne (toString (($.Values.create).priorityClasses)) "false") }}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: "{{ $.Release.Namespace }}-data"
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    helm.sh/resource-policy: keep
description: MySQL and the operator of holdfast
value: 100000
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  labels:
    app.kubernetes.io/name: holdfast
  name: "{{ $.Release.Namespace }}-service"
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    helm.sh/resource-policy: keep
description: Redis, the API and nginx of holdfast
value: 50000
{{- end }}
