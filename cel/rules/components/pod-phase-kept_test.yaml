rule: pod-phase-kept
defaults:
  subresource: status
  old: {status: {phase: Running}}
  message: >-
    Setting the phase of an etcd member's pod to Failed or Succeeded is refused: Kubernetes would delete the pod without a quorum check.
    Delete or evict the pod instead. (pod-phase-kept)
cases:
- {name: failed, patch: {status: {phase: Failed}}, expect: deny}
- {name: succeeded, patch: {status: {phase: Succeeded}}, expect: deny}
- {name: started, old: {status: {phase: Pending}}, patch: {status: {phase: Running}}, expect: allow}
- {name: ended earlier, old: {status: {phase: Failed}}, patch: {status: {message: seen}}, expect: allow}
- {name: being deleted, old: {metadata: {deletionTimestamp: '2030-01-02T15:04:05Z'}}, patch: {status: {phase: Succeeded}}, expect: allow}
- name: a deletion sent along helps nobody
  raw: true
  patch: {metadata: {deletionTimestamp: '2030-01-02T15:04:05Z'}, status: {phase: Failed}}
  expect: deny
