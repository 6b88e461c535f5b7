clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: 1 of 3 members is running. All writes fail. main-1: node node-1
    is not ready; main-2: node node-2 is not ready. Bring the nodes back, and their
    members rejoin automatically.'
  observedGeneration: 1
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: 1 of 3 members is running. All writes fail. main-1: node node-1
    is not ready; main-2: node node-2 is not ready. Bring the nodes back, and their
    members rejoin automatically.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'No quorum: 1 of 3 members is running. All writes fail. main-1: node
    node-1 is not ready; main-2: node node-2 is not ready. Bring the nodes back, and
    their members rejoin automatically.'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  activity: Waiting for pod main-2 to become ready.
  description: 'No quorum: 1 of 3 members is running. All writes fail. main-1: node
    node-1 is not ready; main-2: node node-2 is not ready. Bring the nodes back, and
    their members rejoin automatically. Waiting for pod main-2 to become ready.'
  lastUpdateTime: "2030-01-02T15:07:06Z"
  state: Error
  type: Reconcile
problems:
- cause: 'No quorum: 1 of 3 members is running.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: 'main-1: node node-1 is not ready; main-2: node node-2 is not ready.'
  id: NoQuorum
  message: 'No quorum: 1 of 3 members is running. All writes fail. main-1: node node-1
    is not ready; main-2: node node-2 is not ready. Bring the nodes back, and their
    members rejoin automatically.'
  risk: All writes fail.
  severity: Critical
  steps:
  - text: Bring the nodes back, and their members rejoin automatically
- cause: Waiting for pod main-2 to become ready.
  id: InProgress
  lastOperation: true
  message: Waiting for pod main-2 to become ready.
  severity: Info
replicas: 0
