{{- define "quorate.webhook.namespaced" }}
# Check whether an Etcd can spare a pod or a PVC, and find the members on a Node. An eviction does not contain its pod.
- apiGroups: [""]
  resources: [pods, persistentvolumeclaims]
  verbs: [get, list]
# A request to scale a StatefulSet does not contain the StatefulSet.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get]
# Record who got past a rule.
- apiGroups: [""]
  resources: [events]
  verbs: [create]
{{- end }}
{{- define "quorate.webhook.cluster" }}
# Read the current state during admission.
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations, externaletcds, externaletcdbackups, talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list]
# Watch the AdmissionRules, report on them, and match their namespace selectors.
- apiGroups: [quorate.dev]
  resources: [admissionrules]
  verbs: [list, watch]
- apiGroups: [quorate.dev]
  resources: [admissionrules/status]
  verbs: [update]
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
# Check that a review is about a real Node or volume before anything is reserved for it.
- apiGroups: [""]
  resources: [nodes, persistentvolumes]
  verbs: [get]
# Warn of a StorageClass that does not exist.
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [get]
# Check whether a user has the override verb. A review is not stored.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
# Read which CAs the API server trusts.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [quorate-gate]
  verbs: [get]
{{- end }}
{{- if not .Values.externalBackupsOnly }}
{{- $separate := include "quorate.isOn" .Values.webhook.separate }}
{{- $purpose := "This role writes only Events and the status of AdmissionRules. The webhook signs its certificate with a CA that the manager maintains." }}
{{- include "quorate.grant" (dict "root" . "purpose" $purpose "name" "quorate-webhook" "account" (ternary "quorate-controller" "quorate-webhook" (empty $separate)) "namespaced" (include "quorate.webhook.namespaced" .) "cluster" (include "quorate.webhook.cluster" .)) }}
{{- if $separate }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate-webhook
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate-webhook-ca
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [quorate-webhook-ca]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate-webhook-ca
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate-webhook-ca
subjects:
- kind: ServiceAccount
  name: quorate-webhook
  namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}
