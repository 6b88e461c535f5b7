{{- if not .Values.externalBackupsOnly -}}
# Roles for users. The first three are aggregated into the built-in view, edit and admin
# roles. None of them can write status, which only the controller does.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-viewer
  labels:
    app.kubernetes.io/name: quorate
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations, externaletcds, externaletcdbackups, talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list, watch]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get]
# The Lease shows whether a manager keeps the statuses current. This takes effect only in a
# ClusterRoleBinding, or in a RoleBinding in Quorate's own namespace.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [quorate-controllers]
  verbs: [get]
# This takes effect only in a ClusterRoleBinding. No role here can change an AdmissionRule.
- apiGroups: [quorate.dev]
  resources: [admissionrules]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-etcd-editor
  labels:
    app.kubernetes.io/name: quorate
    {{- if include "quorate.isOn" .Values.aggregateToEdit }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    {{- end }}
rules:
# An operation also requires the override verb, which is granted below.
- apiGroups: [quorate.dev]
  resources: [etcds, etcdoperations, talosoperations]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get, update, patch]
---
# An EtcdBackup can use any credentials in its namespace, and can encrypt the data of any Etcd
# there to a key of its author's. An ExternalEtcd can use those credentials too. This role is for users who can read the Secrets there.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-backup-editor
  labels:
    app.kubernetes.io/name: quorate
    {{- if include "quorate.isOn" .Values.aggregateToEdit }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    {{- end }}
rules:
- apiGroups: [quorate.dev]
  resources: [etcdbackups, externaletcds]
  verbs: [get, list, watch, create, update, patch, delete]
---
# Not aggregated. Deleting a TalosMachine drains its Node, and a backup contains every
# Secret of the cluster. An ExternalEtcdBackup has the manager read any etcd that it can reach,
# including one that a NetworkPolicy opens only to the manager. Namespace editors should have none
# of these permissions, so an administrator grants this role explicitly, preferably with a RoleBinding.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-editor
  labels:
    app.kubernetes.io/name: quorate
rules:
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations, externaletcds, externaletcdbackups, talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get, update, patch]
- apiGroups: [quorate.dev]
  resources: [admissionrules]
  verbs: [get, list, watch]
---
# Not aggregated. A restore discards all writes made after its snapshot, so an administrator
# grants this role explicitly, preferably with a RoleBinding.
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
{{- end }}
