clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 2
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  observedGeneration: 2
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  observedGeneration: 2
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef:
    *v1.Secret "missing" not found.'
  observedAt: "2030-01-02T15:07:05Z"
- code: ERR_READ_TLS
  description: 'TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  activity: Waiting for the StatefulSet controller to observe the updated StatefulSet.
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef:
    *v1.Secret "missing" not found. Waiting for the StatefulSet controller to observe
    the updated StatefulSet.'
  lastUpdateTime: "2030-01-02T15:07:05Z"
  state: Error
  type: Reconcile
problems:
- cause: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: 'TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  id: NoQuorum
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  risk: All writes fail.
  severity: Critical
- cause: 'TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  code: ERR_READ_TLS
  id: ERR_READ_TLS
  message: 'TLS Secret is unusable: spec.etcd.clientTLS.serverSecretRef: *v1.Secret
    "missing" not found.'
  severity: Warning
- cause: Waiting for the StatefulSet controller to observe the updated StatefulSet.
  id: InProgress
  lastOperation: true
  message: Waiting for the StatefulSet controller to observe the updated StatefulSet.
  severity: Info
replicas: 0
