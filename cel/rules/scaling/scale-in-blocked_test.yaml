rule: scale-in-blocked
# covers: A-6, A-9, A-10, A-28
defaults:
  old:
    spec: {replicas: 5}
    status:
      conditions:
      - {type: Ready, status: 'False', reason: Joining}
      - {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}
      scaleOperation: {type: ScalingOut, generation: 2, from: 3, to: 5, startedAt: '2026-01-31T02:00:00Z'}
  patch: {spec: {replicas: 3}}
  message: 'Scaling in from 5 to 3 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the scale-out is Stalled, you can cancel it by scaling back to exactly 3. (scale-in-blocked)'
cases:
- name: fewer while scaling out
  expect: deny
- name: kubectl scale while scaling out
  subresource: scale
  expect: deny
- name: fewer while bootstrap members are being removed
  old: {status: {scaleOperation: {type: BootstrapMembersRemoval, from: 5}, conditions: [{type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: deny
  message: 'Scaling in from 5 to 3 replicas is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. (scale-in-blocked)'
- name: to a single member while scaling out
  patch: {spec: {replicas: 1}}
  expect: deny
  message: 'Scaling in from 5 to 1 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the scale-out is Stalled, you can cancel it by scaling back to exactly 3. (scale-in-blocked)'
- name: a stalled scale-out is given up
  old: {status: {conditions: [{type: Ready, status: 'False', reason: Joining}, {type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: a stalled scale-out is given up by kubectl scale
  subresource: scale
  old: {status: {conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: a stalled scale-out does not stop half-way
  old: {status: {conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 4}}
  expect: deny
  message: 'Scaling in from 5 to 4 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the scale-out is Stalled, you can cancel it by scaling back to exactly 3. (scale-in-blocked)'
- name: a stalled scale-out does not go below where it began
  old: {status: {conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 2}}
  expect: deny
  message: 'Scaling in from 5 to 2 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the scale-out is Stalled, you can cancel it by scaling back to exactly 3. (scale-in-blocked)'
- name: a scale-out that is no longer stalled
  old: {status: {conditions: [{type: Stalled, status: 'False', reason: Progressing}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
- name: stalled without a record of where it began
  old: {status: {scaleOperation: null, conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
  message: 'Scaling in from 5 to 3 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. (scale-in-blocked)'
- name: a stalled join goes to any smaller size
  old: {status: {scaleOperation: {from: 0}, conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: a stalled creation goes to a single member
  old: {status: {scaleOperation: {from: 0}, conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 1}}
  expect: allow
- name: a stalled join goes to any smaller size by kubectl scale
  subresource: scale
  old: {status: {scaleOperation: {from: 0}, conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 4}}
  expect: allow
- name: a join that is not stalled
  old: {status: {scaleOperation: {from: 0}}}
  expect: deny
  message: 'Scaling in from 5 to 3 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the creation or join is Stalled, you can scale in to any size above 0. (scale-in-blocked)'
- name: a join that is not known to be stalled
  old: {status: {scaleOperation: {from: 0}, conditions: [{type: Stalled, status: Unknown, reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 1}}
  expect: deny
  message: 'Scaling in from 5 to 1 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the creation or join is Stalled, you can scale in to any size above 0. (scale-in-blocked)'
- name: a stalled scale-out from a single member goes back to it alone
  old: {status: {scaleOperation: {from: 1}, conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
  message: 'Scaling in from 5 to 3 replicas is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. If the scale-out is Stalled, you can cancel it by scaling back to exactly 1. (scale-in-blocked)'
- name: a stalled bootstrap removal has no such exit
  old: {status: {scaleOperation: {type: BootstrapMembersRemoval, from: 0}, conditions: [{type: Stalled, status: 'True', reason: QuorumUnsafe}, {type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: deny
  message: 'Scaling in from 5 to 3 replicas is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again. (scale-in-blocked)'
- name: a status sent along lifts nothing
  raw: true
  patch: {spec: {replicas: 3}, status: null}
  expect: deny
- name: conditions sent along lift nothing
  raw: true
  patch: {spec: {replicas: 3}, status: {conditions: null}}
  expect: deny
- name: a condition sent along lifts nothing
  raw: true
  patch: {spec: {replicas: 3}, status: {conditions: [{type: Stalled, status: 'True', reason: Forged}]}}
  expect: deny
- name: a stalled scale-out is given up whatever is sent along
  raw: true
  old: {status: {conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 3}, status: {scaleOperation: null, conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: a stalled join is given up whatever is sent along
  raw: true
  old: {status: {scaleOperation: {from: 0}, conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 3}, status: {scaleOperation: {from: 4}}}
  expect: allow
- name: a scale operation of another type sent along
  raw: true
  old: {status: {conditions: [{type: Stalled, status: 'True', reason: Unschedulable}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  patch: {spec: {replicas: 3}, status: {scaleOperation: {type: ScalingIn, from: 5}}}
  expect: allow
- name: fewer while scaling in is the same direction
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}]}}
  expect: allow
- name: a revert before the operation is recorded
  doc: inside the admission window there is no condition yet; going back is an ordinary change
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: allow
- name: fewer after the operation has ended
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: ScalingOut}]}}
  expect: allow
- name: another condition with that reason
  old: {status: {conditions: [{type: Reconciling, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: more while scaling out is the same direction
  patch: {spec: {replicas: 7}}
  expect: allow
- name: another change while scaling out
  patch: {metadata: {labels: {team: storage}}, spec: {replicas: 5}}
  expect: allow
- name: hibernating while scaling out
  patch: {spec: {replicas: 0}}
  expect: allow
- name: an Etcd without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  expect: allow
- name: a status without conditions
  old: {status: {conditions: null}}
  expect: allow
