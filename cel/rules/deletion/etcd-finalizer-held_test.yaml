rule: etcd-finalizer-held
defaults:
  old:
    metadata: {finalizers: [quorate.dev/etcd]}
    spec: {replicas: 3}
    status: {conditions: [{type: Ready, status: 'False', reason: ScalingIn}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}]}
  patch: {metadata: {finalizers: []}}
  message: 'Removing the finalizer quorate.dev/etcd is refused while a membership change is in progress: a partly removed member would be left behind. Wait until condition ScaleOperationInProgress is False. The controller removes the finalizer when the Etcd is deleted. (etcd-finalizer-held)'
cases:
- name: removed while scaling in
  expect: deny
- name: the whole list removed
  patch: {metadata: {finalizers: null}}
  expect: deny
- name: exchanged for another
  patch: {metadata: {finalizers: [example.com/other]}}
  expect: deny
- name: a condition sent along lifts nothing
  raw: true
  patch: {metadata: {finalizers: []}, status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: deny
- name: removed while nothing is in progress
  old: {status: {conditions: [{type: Ready, status: 'True', reason: Quorate}, {type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: allow
- name: removed without status
  old: {status: null}
  expect: allow
- name: removed without conditions
  old: {status: {conditions: null, replicas: 3}}
  expect: allow
- name: another finalizer removed
  old: {metadata: {finalizers: [quorate.dev/etcd, example.com/other]}}
  patch: {metadata: {finalizers: [quorate.dev/etcd]}}
  expect: allow
- name: ours was not there
  old: {metadata: {finalizers: [example.com/other]}}
  expect: allow
- name: none was there
  old: {metadata: {finalizers: null}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: removed by the controller
  controller: true
  fires: false
  expect: allow
