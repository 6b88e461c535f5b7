clusterID: 8c8676f852a2cc88
conditions:
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: No membership change is in progress.
  observedGeneration: 2
  reason: NoScaleOperation
  status: "False"
  type: ScaleOperationInProgress
- lastTransitionTime: "2030-01-02T15:04:20Z"
  message: 2 of 3 voters healthy, quorum 2.
  observedGeneration: 2
  reason: Quorate
  status: "True"
  type: Quorate
- lastTransitionTime: "2030-01-02T15:07:35Z"
  message: 'Not all members are healthy voters. Writes stop after the failure of 1
    more voter. main-1 is unhealthy: cannot pull image registry.example.com/etcd:missing
    (ImagePullBackOff). Check spec.etcd.image and spec.pod.imagePullSecrets; the pod''s
    events have the registry''s error.'
  observedGeneration: 2
  reason: MemberUnhealthy
  status: "False"
  type: Ready
lastOperation:
  description: 'The rolling update is waiting for pod main-1: cannot pull image registry.example.com/etcd:missing
    (ImagePullBackOff). No other pod is updated until this pod is ready. If the change
    is faulty, correct it.'
  lastUpdateTime: "2030-01-02T15:07:35Z"
  state: Requeue
  type: Reconcile
problems:
- cause: Not all members are healthy voters.
  conditions:
  - Ready
  detail: 'main-1 is unhealthy: cannot pull image registry.example.com/etcd:missing
    (ImagePullBackOff)'
  id: MemberUnhealthy
  message: 'Not all members are healthy voters. Writes stop after the failure of 1
    more voter. main-1 is unhealthy: cannot pull image registry.example.com/etcd:missing
    (ImagePullBackOff). Check spec.etcd.image and spec.pod.imagePullSecrets; the pod''s
    events have the registry''s error.'
  risk: Writes stop after the failure of 1 more voter.
  severity: Warning
  steps:
  - text: Check spec.etcd.image and spec.pod.imagePullSecrets; the pod's events have
      the registry's error
- cause: The rolling update is waiting for pod main-1
  detail: cannot pull image registry.example.com/etcd:missing (ImagePullBackOff)
  id: InProgress
  lastOperation: true
  message: 'The rolling update is waiting for pod main-1: cannot pull image registry.example.com/etcd:missing
    (ImagePullBackOff). No other pod is updated until this pod is ready. If the change
    is faulty, correct it.'
  risk: No other pod is updated until this pod is ready.
  severity: Info
  steps:
  - text: If the change is faulty, correct it
replicas: 0
