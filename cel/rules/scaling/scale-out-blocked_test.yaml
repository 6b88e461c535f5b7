rule: scale-out-blocked
# covers: A-6, A-9, A-10
defaults:
  old:
    spec: {replicas: 3}
    status:
      conditions:
      - {type: Ready, status: 'True', reason: Quorate}
      - {type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}
  patch: {spec: {replicas: 5}}
cases:
- name: more while scaling in
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: kubectl scale while scaling in
  subresource: scale
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: more while bootstrap members are being removed
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: from one member while scaling in
  old: {spec: {replicas: 1}}
  patch: {spec: {replicas: 2}}
  expect: deny
  message: 'Scaling out from 1 to 2 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: the controller is bound by the CRD too
  controller: true
  expect: {verdict: deny, webhook: allow}
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: a dry run gets the same answer
  dryRun: true
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: a status sent along lifts nothing
  raw: true
  patch: {spec: {replicas: 5}, status: null}
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: conditions sent along lift nothing
  raw: true
  patch: {spec: {replicas: 5}, status: {conditions: null}}
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: a condition sent along lifts nothing
  raw: true
  patch: {spec: {replicas: 5}, status: {conditions: [{type: Ready, status: 'True', reason: Quorate}]}}
  expect: deny
  message: 'Scaling out from 3 to 5 replicas is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'
- name: more while scaling out is the same direction
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: more after the operation has ended
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: ScalingIn}]}}
  expect: allow
- name: another condition with that reason
  old: {status: {conditions: [{type: Reconciling, status: 'True', reason: ScalingIn}]}}
  expect: allow
- name: fewer while scaling in is the same direction
  patch: {spec: {replicas: 2}}
  expect: allow
- name: another change while scaling in
  patch: {metadata: {labels: {team: storage}}, spec: {replicas: 3}}
  expect: allow
- name: waking while scaling in
  old: {spec: {replicas: 0}}
  expect: allow
- name: the first scale of an Etcd without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  expect: allow
- name: a status without conditions
  old: {status: {conditions: null, replicas: 3}}
  expect: allow
- name: creation
  operation: CREATE
  fires: false
  expect: allow
