rule: etcd-operation-status-is-ours
defaults:
  subresource: status
  old: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}, status: {phase: Completed}}
  message: >-
    Writing status.phase or status.resolvedTarget is refused: a finished operation could run again, or restore another state. Create a new operation, or delete this one if it must not run. (etcd-operation-status-is-ours)
cases:
- name: begun again
  patch: {status: {phase: Pending}}
  expect: deny
- name: the status taken away
  patch: {status: null}
  expect: deny
- name: forged where there was no status
  old: {status: null}
  patch: {status: {phase: Completed}}
  expect: deny
- name: another field
  patch: {status: {message: seen}}
  expect: allow
- name: by the controller
  controller: true
  fires: false
  patch: {status: {phase: Paused}}
  expect: allow
- name: another snapshot for the target
  patch: {status: {resolvedTarget: {revision: 7, baseSnapshot: etcd-20260131T020000Z.snapshot.age, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: deny
