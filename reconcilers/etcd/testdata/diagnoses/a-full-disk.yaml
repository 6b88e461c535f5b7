clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: 2 of 3 voters healthy, quorum 2.
  observedGeneration: 1
  reason: Quorate
  status: "True"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:35Z"
  message: 'Member main-1 does not start: container etcd keeps crashing (exit code
    1): failed to save Raft hard state and entries: write /var/lib/etcd/data/member/wal/0.tmp:
    no space left on device. Writes stop after the failure of 1 more voter. The volume
    is full; increase spec.storage.size.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_REPLACE_MEMBER
  description: 'Member main-1 does not start: container etcd keeps crashing (exit
    code 1): failed to save Raft hard state and entries: write /var/lib/etcd/data/member/wal/0.tmp:
    no space left on device. Writes stop after the failure of 1 more voter. The volume
    is full; increase spec.storage.size.'
  observedAt: "2030-01-02T15:09:35Z"
lastOperation:
  activity: Quorate will replace member main-1 if it keeps crashing for 10m0s and
    its volume is damaged.
  description: 'Member main-1 does not start: container etcd keeps crashing (exit
    code 1): failed to save Raft hard state and entries: write /var/lib/etcd/data/member/wal/0.tmp:
    no space left on device. Writes stop after the failure of 1 more voter. The volume
    is full; increase spec.storage.size. Quorate will replace member main-1 if it
    keeps crashing for 10m0s and its volume is damaged.'
  lastUpdateTime: "2030-01-02T15:07:35Z"
  state: Error
  type: Reconcile
problems:
- cause: Member main-1 does not start
  code: ERR_REPLACE_MEMBER
  conditions:
  - Ready
  detail: 'container etcd keeps crashing (exit code 1): failed to save Raft hard state
    and entries: write /var/lib/etcd/data/member/wal/0.tmp: no space left on device'
  id: ERR_REPLACE_MEMBER
  message: 'Member main-1 does not start: container etcd keeps crashing (exit code
    1): failed to save Raft hard state and entries: write /var/lib/etcd/data/member/wal/0.tmp:
    no space left on device. Writes stop after the failure of 1 more voter. The volume
    is full; increase spec.storage.size.'
  risk: Writes stop after the failure of 1 more voter.
  severity: Warning
  steps:
  - text: The volume is full; increase spec.storage.size
- cause: Quorate will replace member main-1 if it keeps crashing for 10m0s and its
    volume is damaged.
  id: InProgress
  lastOperation: true
  message: Quorate will replace member main-1 if it keeps crashing for 10m0s and its
    volume is damaged.
  severity: Info
replicas: 0
