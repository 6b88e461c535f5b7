clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The CA in the TLS Secrets was replaced after main-0, main-1, main-2
    started, and a running member does not trust a new CA. Quorate restarts only unready
    pods, and waits for the first one to become ready. If it does not, issue the server
    and client certificates from the same CA, or put the previous ones back.'
  observedGeneration: 1
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The CA in the TLS Secrets was replaced after main-0, main-1, main-2
    started, and a running member does not trust a new CA. Quorate restarts only unready
    pods, and waits for the first one to become ready. If it does not, issue the server
    and client certificates from the same CA, or put the previous ones back.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. The CA in the TLS Secrets was replaced after main-0, main-1,
    main-2 started, and a running member does not trust a new CA. Quorate restarts
    only unready pods, and waits for the first one to become ready. If it does not,
    issue the server and client certificates from the same CA, or put the previous
    ones back.'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  activity: Waiting for the StatefulSet controller to observe the updated StatefulSet.
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. The CA in the TLS Secrets was replaced after main-0, main-1,
    main-2 started, and a running member does not trust a new CA. Quorate restarts
    only unready pods, and waits for the first one to become ready. If it does not,
    issue the server and client certificates from the same CA, or put the previous
    ones back. Waiting for the StatefulSet controller to observe the updated StatefulSet.'
  lastUpdateTime: "2030-01-02T15:07:05Z"
  state: Error
  type: Reconcile
problems:
- cause: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: The CA in the TLS Secrets was replaced after main-0, main-1, main-2 started,
    and a running member does not trust a new CA.
  id: NoQuorum
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The CA in the TLS Secrets was replaced after main-0, main-1, main-2
    started, and a running member does not trust a new CA. Quorate restarts only unready
    pods, and waits for the first one to become ready. If it does not, issue the server
    and client certificates from the same CA, or put the previous ones back.'
  risk: All writes fail.
  severity: Critical
  steps:
  - text: Quorate restarts only unready pods, and waits for the first one to become
      ready. If it does not, issue the server and client certificates from the same
      CA, or put the previous ones back.
- cause: Waiting for the StatefulSet controller to observe the updated StatefulSet.
  id: InProgress
  lastOperation: true
  message: Waiting for the StatefulSet controller to observe the updated StatefulSet.
  severity: Info
replicas: 0
