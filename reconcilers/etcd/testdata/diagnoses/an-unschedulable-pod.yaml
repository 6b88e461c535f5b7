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
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'Not all members are healthy voters. Writes stop after the failure of 1
    more voter. main-2 is unhealthy: pod cannot be scheduled: 0/2 nodes are available.
    Each member needs its own node that matches spec.pod and can provide its volume;
    add nodes, or change spec.pod or spec.storage.'
  observedGeneration: 1
  reason: MemberUnhealthy
  status: "False"
  type: Ready
lastOperation:
  description: Waiting for pod main-2 to become ready.
  lastUpdateTime: "2030-01-02T15:07:20Z"
  state: Requeue
  type: Reconcile
problems:
- cause: Not all members are healthy voters.
  conditions:
  - Ready
  detail: 'main-2 is unhealthy: pod cannot be scheduled: 0/2 nodes are available.'
  id: MemberUnhealthy
  message: 'Not all members are healthy voters. Writes stop after the failure of 1
    more voter. main-2 is unhealthy: pod cannot be scheduled: 0/2 nodes are available.
    Each member needs its own node that matches spec.pod and can provide its volume;
    add nodes, or change spec.pod or spec.storage.'
  risk: Writes stop after the failure of 1 more voter.
  severity: Warning
  steps:
  - text: Each member needs its own node that matches spec.pod and can provide its
      volume; add nodes, or change spec.pod or spec.storage
- cause: Waiting for pod main-2 to become ready.
  id: InProgress
  lastOperation: true
  message: Waiting for pod main-2 to become ready.
  severity: Info
replicas: 0
