rule: etcd-operation-status-is-ours
defaults:
  subresource: status
  old: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}, status: {phase: Completed}}
  message: >-
    Writing status.phase is refused: a finished operation could run again. Create a new operation, or delete this one if it must not run. (etcd-operation-status-is-ours)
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
