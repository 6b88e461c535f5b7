# Written from manifests/chart/templates/rbac/controller.yaml by manifests/render.sh: change it there.
---
# What the controller may do in the whole cluster, each rule with its reason.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: quorate-controller
  labels:
    app.kubernetes.io/name: quorate
rules:
# Live reads before a verdict, and the objects that it looks after.
- apiGroups: [quorate.dev]
  resources: [etcds, etcdbackups, etcdoperations, talosclusters, talosmachines, talosetcdbackups, talosoperations]
  verbs: [get, list, watch, update, patch]
- apiGroups: [quorate.dev]
  resources: [etcds/status, etcdbackups/status, etcdoperations/status, talosclusters/status, talosmachines/status, talosetcdbackups/status, talosoperations/status]
  verbs: [get, update, patch]
- apiGroups: [quorate.dev]
  resources: [etcds/scale]
  verbs: [get, update, patch]
# After a restore's rewind it creates the operation anew.
- apiGroups: [quorate.dev]
  resources: [talosoperations]
  verbs: [create]
# The override verb is asked for by a review.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
# The CA bundle and the component rules of its own webhook configuration, and no other one's.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [quorate-gate]
  verbs: [get, patch]
# What refuses to delete the definitions, where an uninstall that was taken back has left it
# as being deleted.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [quorate-protection]
  verbs: [create, get, patch]
# Its own user name in the policies that leave it out, where its namespace was changed.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies]
  resourceNames:
  - quorate-etcdoperations-controller-exempt
  - quorate-etcdoperations-status-controller-exempt
  - quorate-etcds-controller-exempt
  - quorate-etcds-status-controller-exempt
  - quorate-talosclusters-status-controller-exempt
  - quorate-talosmachines-controller-exempt
  - quorate-talosmachines-status-controller-exempt
  - quorate-talosoperations-controller-exempt
  - quorate-talosoperations-status-controller-exempt
  - quorate-configmaps-controller-exempt
  - quorate-persistentvolumeclaims-controller-exempt
  - quorate-poddisruptionbudgets-controller-exempt
  - quorate-pods-controller-exempt
  - quorate-services-controller-exempt
  - quorate-statefulsets-controller-exempt
  verbs: [get, patch]
# Drift between the live definitions and this version's.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames:
  - etcds.quorate.dev
  - etcdbackups.quorate.dev
  - etcdoperations.quorate.dev
  - talosclusters.quorate.dev
  - talosmachines.quorate.dev
  - talosetcdbackups.quorate.dev
  - talosoperations.quorate.dev
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: quorate-controller
  labels:
    app.kubernetes.io/name: quorate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: quorate-controller
subjects:
- kind: ServiceAccount
  name: quorate-controller
  namespace: quorate-system
