clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: 3 of 3 voters healthy, quorum 2.
  observedGeneration: 1
  reason: Quorate
  status: "True"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'These PVCs are Terminating, and are deleted when their pods stop: data-main-1.
    (1) Do not delete those pods. (2) Quorate replaces these members one at a time,
    whenever all other members are healthy and no scale-out is in progress.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_VOLUME_TERMINATING
  description: 'These PVCs are Terminating, and are deleted when their pods stop:
    data-main-1. (1) Do not delete those pods. (2) Quorate replaces these members
    one at a time, whenever all other members are healthy and no scale-out is in progress.'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  description: 'These PVCs are Terminating, and are deleted when their pods stop:
    data-main-1. (1) Do not delete those pods. (2) Quorate replaces these members
    one at a time, whenever all other members are healthy and no scale-out is in progress.'
  lastUpdateTime: "2030-01-02T15:07:05Z"
  state: Error
  type: Reconcile
problems:
- cause: 'These PVCs are Terminating, and are deleted when their pods stop: data-main-1.'
  code: ERR_VOLUME_TERMINATING
  conditions:
  - Ready
  id: ERR_VOLUME_TERMINATING
  message: 'These PVCs are Terminating, and are deleted when their pods stop: data-main-1.
    (1) Do not delete those pods. (2) Quorate replaces these members one at a time,
    whenever all other members are healthy and no scale-out is in progress.'
  severity: Warning
  steps:
  - text: Do not delete those pods
  - text: Quorate replaces these members one at a time, whenever all other members
      are healthy and no scale-out is in progress.
replicas: 0
