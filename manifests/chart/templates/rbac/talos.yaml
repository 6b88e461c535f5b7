{{- define "quorate.talos.namespaced" }}
# Read the secrets bundle that a TalosCluster names. Secrets are never listed.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
# Hold a TalosCluster's lock, in the same namespace.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
# Record events, including the final event of a deleted machine.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end }}
{{- define "quorate.talos.cluster" }}
# Find a deleted machine's Node by name or address, and cordon it.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, patch]
# Drain the Node, as kubectl drain does.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [get]
# Find the Node's volumes, so that storage can be evacuated first.
- apiGroups: [storage.k8s.io]
  resources: [volumeattachments]
  verbs: [list]
{{- if or .Values.watchNamespaces (not (include "quorate.runs" (list . "etcd"))) }}
# A restore checks that its object store is no Service of the cluster, and replaces the pods
# of the network plugin. Otherwise the role quorate-etcd grants both.
- apiGroups: [""]
  resources: [services]
  verbs: [list]
- apiGroups: [""]
  resources: [pods]
  verbs: [delete]
{{- end }}
{{- end }}
{{- if include "quorate.runs" (list . "talos") }}
{{- $purpose := "Additional permissions for reconciling TalosClusters and TalosMachines." }}
{{- include "quorate.grant" (dict "root" . "purpose" $purpose "name" "quorate-talos" "account" "quorate-controller" "namespaced" (include "quorate.talos.namespaced" .) "cluster" (include "quorate.talos.cluster" .)) }}
{{- end }}
