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
  message: 'Service main: the object exists and is not controlled by this Etcd; rename
    the Etcd or delete the object'
  observedGeneration: 1
  reason: Blocked
  status: "False"
  type: Ready
lastErrors:
- code: ERR_FOREIGN_RESOURCE
  description: 'Service main: the object exists and is not controlled by this Etcd;
    rename the Etcd or delete the object'
  observedAt: "2030-01-02T15:07:05Z"
lastOperation:
  description: 'Service main: the object exists and is not controlled by this Etcd;
    rename the Etcd or delete the object'
  lastUpdateTime: "2030-01-02T15:07:05Z"
  state: Error
  type: Reconcile
problems:
- cause: 'Service main: the object exists and is not controlled by this Etcd; rename
    the Etcd or delete the object'
  code: ERR_FOREIGN_RESOURCE
  conditions:
  - Ready
  id: ERR_FOREIGN_RESOURCE
  message: 'Service main: the object exists and is not controlled by this Etcd; rename
    the Etcd or delete the object'
  severity: Warning
replicas: 0
