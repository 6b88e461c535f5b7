clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: 1 of 3 members is running. All writes fail. main-1, main-2:
    container etcd keeps crashing (exit code 2): panic: tocommit(9) is out of range
    [lastIndex(5)]. (1) Check the logs of container etcd. (2) If a majority of the
    members have lost their data, recover the quorum from a member that still has
    it, and restore a backup only if there is none.'
  observedGeneration: 1
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'No quorum: 1 of 3 members is running. All writes fail. main-1, main-2:
    container etcd keeps crashing (exit code 2): panic: tocommit(9) is out of range
    [lastIndex(5)]. (1) Check the logs of container etcd. (2) If a majority of the
    members have lost their data, recover the quorum from a member that still has
    it, and restore a backup only if there is none.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'No quorum: 1 of 3 members is running. All writes fail. main-1, main-2:
    container etcd keeps crashing (exit code 2): panic: tocommit(9) is out of range
    [lastIndex(5)]. (1) Check the logs of container etcd. (2) If a majority of the
    members have lost their data, recover the quorum from a member that still has
    it, and restore a backup only if there is none.'
  observedAt: "2030-01-02T15:09:50Z"
lastOperation:
  activity: Waiting for pod main-2 to become ready.
  description: 'No quorum: 1 of 3 members is running. All writes fail. main-1, main-2:
    container etcd keeps crashing (exit code 2): panic: tocommit(9) is out of range
    [lastIndex(5)]. (1) Check the logs of container etcd. (2) If a majority of the
    members have lost their data, recover the quorum from a member that still has
    it, and restore a backup only if there is none. Waiting for pod main-2 to become
    ready.'
  lastUpdateTime: "2030-01-02T15:07:50Z"
  state: Error
  type: Reconcile
problems:
- cause: 'No quorum: 1 of 3 members is running.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: 'main-1, main-2: container etcd keeps crashing (exit code 2): panic: tocommit(9)
    is out of range [lastIndex(5)].'
  id: NoQuorum
  message: 'No quorum: 1 of 3 members is running. All writes fail. main-1, main-2:
    container etcd keeps crashing (exit code 2): panic: tocommit(9) is out of range
    [lastIndex(5)]. (1) Check the logs of container etcd. (2) If a majority of the
    members have lost their data, recover the quorum from a member that still has
    it, and restore a backup only if there is none.'
  risk: All writes fail.
  severity: Critical
  steps:
  - text: Check the logs of container etcd
  - text: If a majority of the members have lost their data, recover the quorum from
      a member that still has it, and restore a backup only if there is none
- cause: Waiting for pod main-2 to become ready.
  id: InProgress
  lastOperation: true
  message: Waiting for pod main-2 to become ready.
  severity: Info
replicas: 0
