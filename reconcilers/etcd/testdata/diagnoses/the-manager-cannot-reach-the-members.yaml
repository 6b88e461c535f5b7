clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 1
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'Cannot confirm the quorum: no member responds, although 3 of 3 pods are
    ready. Quorate cannot repair members. The manager cannot connect to the members.
    Check that their nodes are up and that no NetworkPolicy blocks port 2379.'
  observedGeneration: 1
  reason: NoQuorum
  status: "False"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:05Z"
  message: 'Cannot confirm the quorum: no member responds, although 3 of 3 pods are
    ready. Quorate cannot repair members. The manager cannot connect to the members.
    Check that their nodes are up and that no NetworkPolicy blocks port 2379.'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_LIST_MEMBERS
  description: 'Cannot confirm the quorum: no member responds, although 3 of 3 pods
    are ready. Quorate cannot repair members. The manager cannot connect to the members.
    Check that their nodes are up and that no NetworkPolicy blocks port 2379.'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  description: 'Cannot confirm the quorum: no member responds, although 3 of 3 pods
    are ready. Quorate cannot repair members. The manager cannot connect to the members.
    Check that their nodes are up and that no NetworkPolicy blocks port 2379.'
  lastUpdateTime: "2030-01-02T15:07:05Z"
  state: Error
  type: Reconcile
problems:
- cause: 'Cannot confirm the quorum: no member responds, although 3 of 3 pods are
    ready.'
  code: ERR_LIST_MEMBERS
  conditions:
  - Quorate
  - Ready
  detail: The manager cannot connect to the members.
  id: NoQuorum
  message: 'Cannot confirm the quorum: no member responds, although 3 of 3 pods are
    ready. Quorate cannot repair members. The manager cannot connect to the members.
    Check that their nodes are up and that no NetworkPolicy blocks port 2379.'
  risk: Quorate cannot repair members.
  severity: Critical
  steps:
  - text: Check that their nodes are up and that no NetworkPolicy blocks port 2379
replicas: 0
