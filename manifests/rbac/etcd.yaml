# Written from manifests/chart/templates/rbac/etcd.yaml by manifests/render.sh: change it there.
---
# What the reconciler of Etcds needs beside the Etcds: their objects, in whatever
# namespace an Etcd is. Names cannot narrow it, since people choose them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-etcd
  labels:
    app.kubernetes.io/name: quorate
rules:
# The members and what leads to them. Applied on the server, hence patch and create.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [services, configmaps, serviceaccounts]
  verbs: [get, list, watch, create, patch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch]
# Pods are restarted one at a time, and volumes deleted after their member was removed.
# A restore creates a pod that fills the first member's volume, and that volume.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, delete]
# Volumes grow with spec.storage.size.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch, delete]
# The volume of a deleted PVC is retained while its data is needed, and bound to a new PVC.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get, patch]
# A member that serves is evicted, so that the disruption budget has its say.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# The certificate that an Etcd names for its clients; never listed.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
# Owner references that block the owner's deletion.
- apiGroups: [quorate.dev]
  resources: [etcds/finalizers]
  verbs: [update]
# What happened, told beside the Etcd.
# Why a StatefulSet gets no pods is told in events alone.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate-etcd
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate-etcd
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: quorate-system
---
# The lease of the one replica that runs the controllers. Creation cannot be narrowed
# to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate-leader
  namespace: quorate-system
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
# Who holds it is told beside the lease, in the older form of events.
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate-leader
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: quorate-leader
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: quorate-system
