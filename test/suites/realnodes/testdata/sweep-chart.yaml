# What each mutating request does to the etcd of a chart that has an ExternalEtcd. The fields are those of sweep.yaml, whose rows apply to
# the resources that have no row here. A row is left out for a chart that has no such object.

- resources: [externaletcds.quorate.dev]
  verbs: [delete, deletecollection, patch, update]
  accepted: This is how the protection is ended, or set to Warn.
- resources: [externaletcds.quorate.dev/status]
  verbs: [patch, update]
  request: {status: {members: null}}
  refused: status-is-ours
- resources: [namespaces]
  names: ^chart-
  verbs: [delete]
  refused: dependency-kept
- resources: [namespaces]
  names: ^kube-node-lease$
  verbs: [delete]
  accepted: It holds only the kubelets' heartbeats.
- resources: [namespaces]
  verbs: [patch, update]
  accepted: A stricter Pod Security Standard stops no running pod. If it refuses a successor, no further member can be disrupted.

- resources: [pods]
  verbs: [delete, deletecollection]
  refused: member-needed
  spares: true
- resources: [pods/eviction]
  verbs: [create]
  request: {apiVersion: policy/v1, kind: Eviction}
  refused: member-needed
  spares: true
- resources: [pods]
  verbs: [patch, update]
  request: {spec: {activeDeadlineSeconds: 1}}
  refused: pod-keeps-running
- resources: [pods]
  verbs: [patch, update]
  request: {metadata: {labels: {app.kubernetes.io/name: other}}}
  refused: pod-stays-selected

- resources: [statefulsets.apps]
  verbs: [delete, deletecollection]
  refused: statefulset-kept
- resources: [statefulsets.apps, statefulsets.apps/scale]
  verbs: [patch, update]
  request: {spec: {replicas: 1}}
  refused: scale-down-keeps-quorum
- resources: [statefulsets.apps]
  verbs: [patch, update]
  request: {spec: {ordinals: {start: 2}}}
  refused: scale-down-keeps-quorum

- resources: [configmaps, secrets, serviceaccounts]
  names: ^main
  verbs: [delete, deletecollection]
  refused: dependency-kept
- resources: [configmaps, serviceaccounts]
  names: ^(kube-root-ca.crt|default)$
  verbs: [delete, deletecollection]
  harmless: Kubernetes recreates them.
- resources: [services]
  verbs: [delete, deletecollection]
  refused: dependency-kept
- resources: [configmaps, secrets, serviceaccounts, services, networkpolicies.networking.k8s.io]
  verbs: [patch, update]
  accepted: This is how the chart is upgraded.
- resources: [poddisruptionbudgets.policy]
  verbs: [delete, deletecollection]
  harmless: The webhook checks evictions, whatever the chart's PDB allows.
  stays: true
- resources: [poddisruptionbudgets.policy]
  verbs: [patch, update]
  request: {spec: {minAvailable: 0}}
  harmless: The webhook checks evictions, whatever the chart's PDB allows.
  stays: true
- resources: [networkpolicies.networking.k8s.io]
  verbs: [delete, deletecollection]
  accepted: An upgrade can drop it. It is kept only after a refused uninstallation.
- resources: [leases.coordination.k8s.io]
  verbs: [delete, deletecollection, patch, update]
  accepted: The Leases of the Nodes and of the reservations are the same as for an Etcd.
