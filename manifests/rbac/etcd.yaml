# Written from manifests/chart/templates/rbac/etcd.yaml by manifests/render.sh: change it there.
---
# The objects that belong to an Etcd. Users choose their names, so the rules cannot list any.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-etcd
  labels:
    app.kubernetes.io/name: quorate
rules:
# Manage the members and their supporting objects. Server-side apply needs patch and create.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [services, configmaps, serviceaccounts]
  verbs: [get, list, watch, create, patch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
# Restart pods one at a time, and delete the PVCs of removed members. A restore creates the
# first member's PVC and a pod that fills it. Pods are patched only in dry runs, which show
# whether an admission policy would restart them when their StatefulSet is recreated.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, patch, delete]
# Expand PVCs when spec.storage.size increases.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch, delete]
# Evict running members, so that PodDisruptionBudgets are respected.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# Check that a quota has room for a new pod before the old one is stopped.
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list]
# Read the TLS Secrets that an Etcd names. Secrets are never listed.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
# Set owner references that block the owner's deletion.
- apiGroups: [quorate.dev]
  resources: [etcds/finalizers]
  verbs: [update]
# Record events on an Etcd, and read the events that explain why a StatefulSet has no pods.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create, patch]
# Manage the NetworkPolicy of an Etcd that asks for one, and find those of an ExternalEtcd.
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, create, patch, delete]
# Learn at once of the webhook's notices about an ExternalEtcd's StatefulSet.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch]
# Label the members' volumes for admission. Retain a volume while its data is needed, and bind it to a new PVC.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get, list, patch]
# Check that a new volume can exist before a healthy member is replaced. That also lists the volumes.
# A manager that serves the webhook gets a class to warn that it does not exist.
- apiGroups: [storage.k8s.io]
  resources: [storageclasses]
  verbs: [get, list]
# Find out whether the Node of a local volume still exists, and whether a node can take a new pod.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list]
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
# RBAC cannot limit a verb to dry runs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-pod-dry-runs
  labels:
    app.kubernetes.io/name: quorate
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods]}
  matchConditions:
  - name: the-controller
    expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:quorate-controller$')
  validations:
  - expression: request.?dryRun.orValue(false)
    message: Quorate's controller can update pods only in a dry run.
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-pod-dry-runs
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-pod-dry-runs
  validationActions: [Deny]
