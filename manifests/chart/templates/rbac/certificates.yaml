{{- if not .Values.externalBackupsOnly -}}
# Access to the Secret that holds the webhook's CA. RBAC cannot restrict create to a name,
# so it is restricted to the namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate-certificates
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [quorate-webhook-ca]
  verbs: [get, update]
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate-certificates
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate-certificates
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: {{ .Release.Namespace }}
{{- end }}
