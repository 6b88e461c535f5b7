rule: operation-status-is-ours
# covers: C-31
defaults:
  subresource: status
  old:
    metadata: {name: rewind}
    spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}
    status:
      phase: Running
      etcdRestore: {step: Wiping, target: cp-1}
      conditions: [{type: StaleWipeSent-cp-2, status: 'True', reason: Sent}]
  message: 'Writing phase, etcdRestore, problems or a StaleWipeSent condition of rewind as alice@example.com is refused: only the controller can write these status fields. Wait for the operation to finish, or delete it if it must not run. (operation-status-is-ours)'
cases:
- name: problems forged
  patch: {status: {problems: [{message: It fails., cause: It fails., steps: [{text: Run this, command: kubectl delete ns shop}]}]}}
  expect: deny
- name: problems kept
  old: {status: {problems: [{message: It fails., cause: It fails., steps: [{text: Run this, command: quorate doctor}]}]}}
  patch: {status: {observedGeneration: 2}}
  expect: allow
- name: problems dropped by an older client
  old: {status: {problems: [{message: It fails., cause: It fails., steps: [{text: Run this, command: quorate doctor}]}]}}
  patch: {status: {problems: null}}
  expect: allow
- name: called completed
  patch: {status: {phase: Completed}}
  expect: deny
- name: a started restore paused
  patch: {status: {phase: Paused}}
  expect: deny
- name: a started restore paused, with the reason of a failure
  patch: {status: {phase: Paused, failureReason: not now}}
  expect: deny
- name: a started restore held
  patch: {status: {phase: Held}}
  expect: deny
- name: a started restore sent back to its beginning
  patch: {status: {phase: Pending, etcdRestore: null}}
  expect: deny
- name: the phase taken away
  patch: {status: {phase: null}}
  expect: deny
- name: completed where there was no status
  old: {status: null}
  patch: {status: {phase: Completed}}
  expect: deny
- name: the step moved on
  patch: {status: {etcdRestore: {step: Rejoining, target: cp-1}}}
  expect: deny
- name: another target
  patch: {status: {etcdRestore: {target: cp-3}}}
  expect: deny
- name: the restore's state taken away
  patch: {status: {etcdRestore: null}}
  expect: deny
- name: a wipe that was sent forgotten
  patch: {status: {conditions: null}}
  expect: deny
- name: a wipe forged
  patch: {status: {conditions: [{type: StaleWipeSent-cp-2, status: 'True', reason: Sent}, {type: StaleWipeSent-cp-3, status: 'True', reason: Forged}]}}
  expect: deny
- name: a wipe forged where there was no status
  old: {status: null}
  patch: {status: {conditions: [{type: StaleWipeSent-cp-3, status: 'True', reason: Forged}]}}
  expect: deny
- name: another condition written
  patch: {status: {conditions: [{type: StaleWipeSent-cp-2, status: 'True', reason: Sent}, {type: example.com/Checked, status: 'True', reason: Checked}]}}
  expect: allow
- name: another condition taken away
  old: {status: {conditions: [{type: example.com/Checked, status: 'True', reason: Checked}]}}
  patch: {status: {conditions: []}}
  expect: allow
- name: another field written
  patch: {status: {failureReason: seen}}
  expect: allow
- name: a first status without these fields
  old: {status: null}
  patch: {status: {observedGeneration: 1}}
  expect: allow
- name: the whole status taken away
  patch: {status: null}
  expect: deny
- name: the controller records them
  controller: true
  patch: {status: {phase: Completed}}
  fires: false
  expect: allow
- name: a namesake of the controller is a stranger
  user: {name: 'system:serviceaccount:default:quorate-controller', groups: ['system:serviceaccounts']}
  patch: {status: {phase: Completed}}
  expect: deny
  message: 'Writing phase, etcdRestore, problems or a StaleWipeSent condition of rewind as system:serviceaccount:default:quorate-controller is refused: only the controller can write these status fields. Wait for the operation to finish, or delete it if it must not run. (operation-status-is-ours)'
