# Written from manifests/chart/templates/rbac/talos.yaml by manifests/render.sh: change it there.
---
# Additional permissions for reconciling TalosClusters and TalosMachines.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-talos
  labels:
    app.kubernetes.io/name: quorate
rules:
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
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate-talos
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate-talos
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: quorate-system
