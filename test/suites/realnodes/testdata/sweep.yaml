# What each mutating request does to an Etcd. TestSweep finds the Etcd's objects and their verbs at the API server, and
# fails unless these rows cover exactly those. docs/gate/protection.md summarizes the result.
#
#   resources  plurals, with their API groups and subresources
#   names      a regular expression that limits the row to some objects; the Etcd is called main
#   verbs      from discovery
#   request    the most harmful ordinary change, as a merge patch, or the object to create
#
# Each row has one of these verdicts:
#
#   refused    The ID of the rule, or Kubernetes' own words. With "spares", one member is down already, and the requests go
#              to the objects of the other two.
#   harmless   Why. The request is carried out under a writer. Quorate or Kubernetes must then undo it, unless it "stays".
#   accepted   Why Quorate leaves the request to whoever has the permission. It is not sent.

# The Etcd, its backup and their definitions

- resources: [etcds.quorate.dev]
  verbs: [delete, deletecollection]
  refused: deletion-protection
- resources: [etcds.quorate.dev]
  verbs: [patch, update]
  request: {spec: {storage: {size: 900Mi}}}
  refused: storage-not-smaller
- resources: [etcds.quorate.dev/scale]
  verbs: [patch, update]
  accepted: This is how an Etcd is scaled. Quorate removes members one at a time, and 0 stops them and keeps their data.
- resources: [etcds.quorate.dev/status, etcdbackups.quorate.dev/status]
  verbs: [patch, update]
  request: {status: {conditions: null}}
  refused: status-is-ours
- resources: [etcdbackups.quorate.dev]
  verbs: [delete, deletecollection, patch, update]
  accepted: This is how backups are ended or changed. A deletion keeps the snapshots, and only a lower retention prunes them.
- resources: [customresourcedefinitions.apiextensions.k8s.io]
  verbs: [delete, deletecollection]
  refused: delete-wants-annotation
- resources: [customresourcedefinitions.apiextensions.k8s.io, customresourcedefinitions.apiextensions.k8s.io/status]
  verbs: [patch, update]
  accepted: This is how Quorate is upgraded. The members run without the CRDs' schemas, and the manager reports a CRD that differs.
- resources: [clusterroles.rbac.authorization.k8s.io, clusterrolebindings.rbac.authorization.k8s.io]
  verbs: [delete, deletecollection, patch, update]
  accepted: This is how Quorate is upgraded or uninstalled. The members keep running without the manager.

# The namespace

- resources: [namespaces]
  names: ^sweep$
  verbs: [delete]
  refused: deletion-protection
- resources: [namespaces]
  names: ^kube-node-lease$
  verbs: [delete]
  accepted: It holds only the kubelets' heartbeats. The API server recreates it, and the kubelets their Leases.
- resources: [namespaces]
  verbs: [patch, update]
  request: {metadata: {labels: {pod-security.kubernetes.io/enforce: restricted}}}
  harmless: The members meet the strictest Pod Security Standard.
  stays: true
- resources: [namespaces/finalize]
  verbs: [update]
  request: {spec: {finalizers: null}}
  harmless: Finalizers matter only once the namespace is being deleted.
  stays: true
- resources: [namespaces/status]
  verbs: [patch, update]
  request: {status: {phase: Terminating}}
  refused: may only be 'Active' if `deletionTimestamp` is empty

# Pods

- resources: [pods]
  verbs: [delete, deletecollection]
  refused: member-needed
  spares: true
- resources: [pods/eviction]
  verbs: [create]
  request: {apiVersion: policy/v1, kind: Eviction}
  refused: would violate the pod's disruption budget
  spares: true
- resources: [pods]
  verbs: [patch, update]
  request: {spec: {activeDeadlineSeconds: 1}}
  refused: pod-keeps-running
- resources: [pods/resize]
  verbs: [patch, update]
  request: {spec: {containers: [{name: etcd, resources: {requests: {memory: 16Mi}, limits: {memory: 16Mi}}}]}}
  refused: memory-limit-kept
- resources: [pods/binding]
  verbs: [create]
  request: {apiVersion: v1, kind: Binding, target: {name: n1}}
  refused: is already assigned to node
- resources: [pods/status]
  verbs: [patch, update]
  request: {status: {phase: Failed}}
  refused: pod-phase-kept
- resources: [pods/status]
  verbs: [patch, update]
  request: {status: {conditions: [{type: Ready, status: "False"}]}}
  harmless: The kubelet corrects it.
- resources: [pods/attach, pods/exec, pods/portforward]
  verbs: [create]
  accepted: &debugging These are for debugging, and the manual runs etcdctl through them. Admission cannot see what is done inside.
- resources: [pods/ephemeralcontainers]
  verbs: [patch, update]
  accepted: *debugging
- resources: [pods/proxy, services/proxy, nodes/proxy]
  verbs: [create, delete, patch, update]
  accepted: A proxy changes no object. It passes a request to etcd or to a kubelet, whose own authentication then applies.

# Volumes

- resources: [persistentvolumeclaims, persistentvolumes]
  verbs: [delete, deletecollection]
  refused: member-needed
  spares: true
- resources: [persistentvolumeclaims]
  verbs: [patch, update]
  request: {metadata: {finalizers: null}}
  refused: pvc-finalizer-kept
- resources: [persistentvolumes]
  verbs: [patch, update]
  request: {spec: {claimRef: null}}
  refused: volume-kept
- resources: [persistentvolumeclaims/status]
  verbs: [patch, update]
  request: {status: {phase: Lost}}
  harmless: Kubernetes corrects it.
- resources: [persistentvolumes/status]
  verbs: [patch, update]
  request: {status: {phase: Released}}
  harmless: Kubernetes corrects it, and reclaims no volume whose PVC exists.
- resources: [storageclasses.storage.k8s.io]
  verbs: [delete, deletecollection]
  harmless: Bound volumes do not need their class, and Quorate removes no healthy member for a volume that cannot exist.
  stays: true
- resources: [storageclasses.storage.k8s.io]
  verbs: [patch, update]
  request: {metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "false"}}}
  harmless: It affects only new volumes.
  stays: true

# Nodes

- resources: [nodes]
  verbs: [delete, deletecollection]
  refused: node-needed
  spares: true
- resources: [nodes]
  verbs: [patch, update]
  request: {spec: {taints: [{key: example.com/maintenance, effect: NoExecute}]}}
  refused: node-needed
  spares: true
- resources: [nodes/status]
  verbs: [patch, update]
  request: {status: {conditions: [{type: Ready, status: "False"}]}}
  harmless: The kubelet corrects it long before Kubernetes evicts a pod.
- resources: [csinodes.storage.k8s.io]
  verbs: [delete, deletecollection, patch, update]
  accepted: It belongs to the kubelet and the storage driver, and matters only when a volume is attached. Running members keep theirs.
- resources: [leases.coordination.k8s.io]
  names: ^n[0-9]$
  verbs: [delete, deletecollection]
  harmless: The kubelet recreates its Lease with its next heartbeat.
- resources: [leases.coordination.k8s.io]
  names: ^n[0-9]$
  verbs: [patch, update]
  request: {spec: {renewTime: "2020-01-02T15:04:05.000000Z"}}
  harmless: The kubelet renews its Lease with its next heartbeat.
- resources: [priorityclasses.scheduling.k8s.io]
  verbs: [delete, deletecollection]
  refused: delete-wants-annotation
- resources: [priorityclasses.scheduling.k8s.io]
  verbs: [patch, update]
  request: {value: 0}
  refused: may not be changed in an update

# The StatefulSet and what limits disruptions

- resources: [statefulsets.apps]
  verbs: [delete, deletecollection]
  refused: statefulset-deletion
- resources: [statefulsets.apps]
  verbs: [patch, update]
  request: {spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: "2030-01-02T15:04:05Z"}}}}}
  refused: statefulset-template
- resources: [statefulsets.apps/scale]
  verbs: [patch, update]
  request: {spec: {replicas: 1}}
  refused: statefulset-scale
- resources: [statefulsets.apps/status]
  verbs: [patch, update]
  request: {status: {updateRevision: another}}
  harmless: Kubernetes corrects it.
- resources: [controllerrevisions.apps]
  verbs: [delete, deletecollection]
  harmless: Kubernetes recreates the revision under the same name when it needs it.
  stays: true
- resources: [controllerrevisions.apps]
  verbs: [patch, update]
  request: {data: {spec: null}}
  refused: field is immutable
- resources: [configmaps, poddisruptionbudgets.policy, services]
  verbs: [delete, deletecollection]
  refused: component-deletion
- resources: [configmaps]
  verbs: [patch, update]
  request: {data: null}
  refused: configmap-data
- resources: [poddisruptionbudgets.policy]
  verbs: [patch, update]
  request: {spec: {minAvailable: 0}}
  refused: budget-not-weakened
- resources: [poddisruptionbudgets.policy/status]
  verbs: [patch, update]
  request: {status: {disruptionsAllowed: 3}}
  harmless: Kubernetes corrects it.
- resources: [leases.coordination.k8s.io]
  names: ^main-
  verbs: [delete, deletecollection]
  harmless: It holds only the reservations of deletions that are under way, and the next one recreates it.
  stays: true
- resources: [leases.coordination.k8s.io]
  names: ^main-
  verbs: [patch, update]
  request: {metadata: {annotations: null}}
  harmless: It holds only the reservations of deletions that are under way.
  stays: true

# The network

- resources: [services]
  names: ^main$
  verbs: [patch, update]
  request: {spec: {selector: {app: other}}}
  refused: client-service-spec
- resources: [services]
  names: ^main-peer$
  verbs: [patch, update]
  request: {spec: {selector: {app: other}}}
  refused: peer-service-spec
- resources: [services/status]
  verbs: [patch, update]
  request: {status: {conditions: [{type: Ready, status: "False", reason: Forged, message: "", lastTransitionTime: "2030-01-02T15:04:05Z"}]}}
  harmless: Neither the members nor Quorate read it.
  stays: true
- resources: [networkpolicies.networking.k8s.io]
  verbs: [delete, deletecollection, patch, update]
  request: {spec: {ingress: null}}
  refused: network-policy-kept
- resources: [endpoints, endpointslices.discovery.k8s.io]
  verbs: [delete, deletecollection]
  harmless: Kubernetes recreates them, and open connections do not need them.
- resources: [ipaddresses.networking.k8s.io]
  verbs: [delete, deletecollection]
  harmless: It only records an allocation, and the Service keeps its address.
  stays: true
- resources: [endpointslices.discovery.k8s.io]
  verbs: [patch, update]
  request: {endpoints: null}
  harmless: Kubernetes corrects it.
- resources: [endpoints]
  verbs: [patch, update]
  request: {subsets: null}
  harmless: kube-proxy and the DNS read only EndpointSlices.
  stays: true
- resources: [ipaddresses.networking.k8s.io]
  verbs: [patch, update]
  request: {spec: {parentRef: {name: other}}}
  refused: field is immutable

# The ServiceAccount and the Secrets

- resources: [serviceaccounts]
  verbs: [delete, deletecollection]
  harmless: Quorate recreates it, and running members have no token.
- resources: [serviceaccounts]
  verbs: [patch, update]
  request: {automountServiceAccountToken: true}
  harmless: Quorate reverts it, and the pods' own setting takes precedence.
- resources: [serviceaccounts/token]
  verbs: [create]
  accepted: The ServiceAccount has no permissions, and etcd does not accept its tokens.
- resources: [secrets]
  names: ^main-quorate-(client-ca|peer-ca|server|peer|root)$
  verbs: [delete, deletecollection, patch, update]
  request: {data: {tls.key: b3RoZXI=}}
  refused: tls-secret-kept
- resources: [secrets]
  names: ^(main-client-tls|main-quorate-user-shop)$
  verbs: [patch, update]
  request: {data: {tls.key: b3RoZXI=}}
  harmless: Quorate issues a new certificate.
- resources: [secrets]
  names: ^(root-password|store)$
  verbs: [delete, deletecollection]
  harmless: root keeps its password, and uploads continue once the store's credentials are back.
  stays: true
- resources: [secrets]
  names: ^(root-password|store|main-quorate-token-key)$
  verbs: [patch, update]
  accepted: This is how these credentials are rotated.
- resources: [secrets]
  names: ^identity$
  verbs: [delete, deletecollection]
  refused: dependency-kept
- resources: [secrets]
  names: ^identity$
  verbs: [patch, update]
  accepted: >-
    The backup's key is in the user's own Secret, which a rotation overwrites. The Etcd keeps its data, and the snapshots are
    restored with the copy that the manual requires outside the cluster.
- resources: [secrets]
  names: ^(main-client-tls|main-quorate-user-shop|main-quorate-token-key)$
  verbs: [delete, deletecollection]
  harmless: This is how these credentials are revoked. Quorate writes new ones, and restarts the members one at a time.
