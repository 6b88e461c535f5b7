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
    writes fail. The members most likely cannot reach each other. (1) Check that their
    nodes are up and that no NetworkPolicy blocks port 2380. (2) Check the logs of
    container etcd.'
  observedGeneration: 1
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The members most likely cannot reach each other. (1) Check that their
    nodes are up and that no NetworkPolicy blocks port 2380. (2) Check the logs of
    container etcd.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. The members most likely cannot reach each other. (1) Check that
    their nodes are up and that no NetworkPolicy blocks port 2380. (2) Check the logs
    of container etcd.'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  activity: Waiting for pod main-2 to become ready.
  description: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.
    All writes fail. The members most likely cannot reach each other. (1) Check that
    their nodes are up and that no NetworkPolicy blocks port 2380. (2) Check the logs
    of container etcd. Waiting for pod main-2 to become ready.'
  lastUpdateTime: "2030-01-02T15:07:06Z"
  state: Error
  type: Reconcile
problems:
- cause: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: The members most likely cannot reach each other.
  id: NoQuorum
  message: 'No quorum: etcd is running in 3 of 3 pods, but serves no requests. All
    writes fail. The members most likely cannot reach each other. (1) Check that their
    nodes are up and that no NetworkPolicy blocks port 2380. (2) Check the logs of
    container etcd.'
  risk: All writes fail.
  severity: Critical
  steps:
  - text: Check that their nodes are up and that no NetworkPolicy blocks port 2380
  - text: Check the logs of container etcd
- cause: Waiting for pod main-2 to become ready.
  id: InProgress
  lastOperation: true
  message: Waiting for pod main-2 to become ready.
  severity: Info
replicas: 0
