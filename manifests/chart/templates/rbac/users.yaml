# For people: the first three join the built-in roles view, edit and admin. Status is
# the controller's alone, and so no role for people has it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-viewer
  labels:
    app.kubernetes.io/name: quorate
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations, talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list, watch]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-etcd-editor
  labels:
    app.kubernetes.io/name: quorate
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
# An operation does nothing without the verb override, which is below.
- apiGroups: [quorate.dev]
  resources: [etcds, etcdoperations, talosoperations]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get, update, patch]
---
# An EtcdBackup writes to a bucket with any credentials of its namespace, so this role is
# for those who may read the Secrets there.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-backup-editor
  labels:
    app.kubernetes.io/name: quorate
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [quorate.dev]
  resources: [etcdbackups]
  verbs: [get, list, watch, create, update, patch, delete]
---
# Not aggregated: a TalosMachine that is deleted has its Node drained, and a backup has
# every Secret of the cluster in it. Who edits a namespace has no right to either, so an
# administrator gives this role by hand, best by a RoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-editor
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations, talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get, update, patch]
---
# Not aggregated: a restore loses everything that came after its snapshot, so
# the right to it is given by hand, best by a RoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-override
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [quorate.dev]
  resources: [etcds, talosclusters]
  verbs: [override]
