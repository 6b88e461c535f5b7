{{- define "quorate.controller.namespaced" }}
{{- if include "quorate.runs" (list . "etcd") }}
# Reconcile Etcds, with their backups and operations.
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations]
  verbs: [get, list, watch, update, patch]
- apiGroups: [quorate.dev]
  resources: [etcds/status, etcdbackups/status, etcdoperations/status, etcds/scale]
  verbs: [get, update, patch]
# Report the members of clusters that Quorate does not run.
- apiGroups: [quorate.dev]
  resources: [externaletcds]
  verbs: [get, list, watch]
- apiGroups: [quorate.dev]
  resources: [externaletcds/status]
  verbs: [patch]
{{- end }}
{{- if include "quorate.runs" (list . "talos") }}
# Reconcile Talos clusters, with their machines, backups and operations.
- apiGroups: [quorate.dev]
  resources: [talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list, watch, update, patch]
- apiGroups: [quorate.dev]
  resources: [talosclusters/status, talosmachines/status, talosetcdbackups/status, talosoperations/status]
  verbs: [get, update, patch]
# Recreate a TalosOperation that the restored etcd does not contain.
- apiGroups: [quorate.dev]
  resources: [talosoperations]
  verbs: [create]
{{- end }}
{{- if or (include "quorate.runs" (list . "etcd")) (include "quorate.runs" (list . "talos")) }}
# Back up clusters that Quorate does not run.
- apiGroups: [quorate.dev]
  resources: [externaletcdbackups]
  verbs: [get, list, watch, update, patch]
- apiGroups: [quorate.dev]
  resources: [externaletcdbackups/status]
  verbs: [get, update, patch]
{{- end }}
{{- end }}
{{- define "quorate.controller.cluster" }}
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
# Check whether a user has the override verb, if the manager serves the webhook.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
# Set the CA bundle, and the rules for components, ExternalEtcds and AdmissionRules, in Quorate's own webhook configuration.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [quorate-gate]
  verbs: [get, patch]
# Recreate the policy that protects the CRDs, if it is still terminating after an uninstall
# and a reinstall.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [quorate-protection]
  verbs: [create, get, patch]
# Update the controller's user name in the policies that exempt it, if Quorate is installed
# in another namespace.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies]
  resourceNames:
  - quorate-etcdbackups-status-for-users
  - quorate-etcdoperations-for-users
  - quorate-etcdoperations-status-for-users
  - quorate-etcds-for-users
  - quorate-etcds-status-for-users
  - quorate-externaletcdbackups-status-for-users
  - quorate-externaletcds-status-for-users
  - quorate-talosclusters-status-for-users
  - quorate-talosetcdbackups-status-for-users
  - quorate-talosmachines-for-users
  - quorate-talosmachines-status-for-users
  - quorate-talosoperations-for-users
  - quorate-talosoperations-status-for-users
  - quorate-configmaps-for-users
  - quorate-networkpolicies-for-users
  - quorate-persistentvolumeclaims-for-users
  - quorate-persistentvolumes-for-users
  - quorate-poddisruptionbudgets-for-users
  - quorate-pods-for-users
  - quorate-pods-status-for-users
  - quorate-secrets-for-users
  - quorate-services-for-users
  - quorate-statefulsets-for-users
  verbs: [get, patch]
# Detect drift between the installed CRDs and those of this version.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames:
  - admissionrules.quorate.dev
  - etcds.quorate.dev
  - etcdbackups.quorate.dev
  - etcdoperations.quorate.dev
  - externaletcds.quorate.dev
  - externaletcdbackups.quorate.dev
  - talosclusters.quorate.dev
  - talosmachines.quorate.dev
  - talosetcdbackups.quorate.dev
  - talosoperations.quorate.dev
  verbs: [get]
# Report that drift. Events about a CRD belong to the default namespace. A manager that
# serves the webhook also records who got past a rule, with the core Events API.
- apiGroups: ["", events.k8s.io]
  resources: [events]
  verbs: [create]
{{- end }}
{{- define "quorate.externalBackups.namespaced" }}
# Back up clusters that Quorate does not run.
- apiGroups: [quorate.dev]
  resources: [externaletcdbackups]
  verbs: [get, list, watch]
- apiGroups: [quorate.dev]
  resources: [externaletcdbackups/status]
  verbs: [patch]
# Read the credentials and the key that a backup names. Secrets are never listed.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end }}
{{- define "quorate.externalBackups.cluster" }}
# Detect drift between the installed CRD and that of this version.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames: [externaletcdbackups.quorate.dev]
  verbs: [get]
{{- end }}
{{- $rules := ternary "quorate.controller" "quorate.externalBackups" (not .Values.externalBackupsOnly) }}
{{- $purpose := "The controller's permissions for Quorate's own resources and installation." }}
{{- include "quorate.grant" (dict "root" . "purpose" $purpose "name" "quorate-controller" "account" "quorate-controller" "namespaced" (include (print $rules ".namespaced") .) "cluster" (include (print $rules ".cluster") .)) }}
---
# The leader election Lease. RBAC cannot restrict create to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate-leader
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [quorate-controllers]
  verbs: [get, update]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
{{- if not .Values.externalBackupsOnly }}
# Find the manager's own image, and the state of the webhook's pods.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list]
{{- end }}
# Record leader election events, which use the core Events API.
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate-leader
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate-leader
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: {{ .Release.Namespace }}
