clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-04-03T15:04:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.'
  observedGeneration: 1
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-04-03T15:04:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.'
  observedAt: "2030-04-03T15:04:05Z"
- code: ERR_READ_TLS
  description: The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.
  observedAt: "2030-04-03T15:04:05Z"
- code: ERR_READ_TLS
  description: The certificate in Secret client (spec.etcd.clientTLS.clientSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.
  observedAt: "2030-04-03T15:04:05Z"
lastOperation:
  activity: Waiting for pod main-2 to become ready.
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it. Waiting for pod main-2 to become ready.'
  lastUpdateTime: "2030-04-03T15:04:06Z"
  state: Error
  type: Reconcile
problems:
- cause: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef) expired
    at 2030-04-02T15:04:05Z. Renew it.
  id: NoQuorum
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.'
  risk: All writes fail.
  severity: Critical
- cause: The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef) expired
    at 2030-04-02T15:04:05Z. Renew it.
  code: ERR_READ_TLS
  id: ERR_READ_TLS
  message: The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.
  severity: Warning
- cause: The certificate in Secret client (spec.etcd.clientTLS.clientSecretRef) expired
    at 2030-04-02T15:04:05Z. Renew it.
  code: ERR_READ_TLS
  id: ERR_READ_TLS/2
  message: The certificate in Secret client (spec.etcd.clientTLS.clientSecretRef)
    expired at 2030-04-02T15:04:05Z. Renew it.
  severity: Warning
- cause: Waiting for pod main-2 to become ready.
  id: InProgress
  lastOperation: true
  message: Waiting for pod main-2 to become ready.
  severity: Info
replicas: 0
