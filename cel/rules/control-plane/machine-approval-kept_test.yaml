rule: machine-approval-kept
# covers: B-1
defaults:
  old: {metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}, status: {etcdMember: {id: a1}}}
  patch: {spec: {approved: false}}
  message: 'Revoking the approval of control plane node cp-1 is refused: its etcd member would keep voting, but Quorate would no longer count it. Keep spec.approved set to true (it defaults to false). To remove the machine, approve a replacement if one is needed, then delete this TalosMachine. (machine-approval-kept)'
cases:
- name: the approval taken back
  expect: deny
- name: the approval left out
  patch: {spec: {approved: null}}
  expect: deny
- name: the approval taken back before a member is recorded
  old: {status: null}
  expect: deny
- name: the approval taken back during a deletion
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z', finalizers: [quorate.dev/machine]}}
  expect: deny
- name: the approval taken back and the status sent along
  raw: true
  patch: {spec: {approved: false}, status: null}
  expect: deny
- name: the approval taken back and the role changed
  patch: {spec: {approved: false, role: worker}}
  expect: {verdict: deny, also: [machine-role-immutable]}
- name: approved
  old: {spec: {approved: false}}
  patch: {spec: {approved: true}}
  expect: allow
- name: another change of an approved control plane
  patch: {spec: {approved: true, endpoint: 192.0.2.11}}
  expect: allow
- name: another change of one that is not approved
  old: {spec: {approved: false}}
  patch: {spec: {approved: false, endpoint: 192.0.2.11}}
  expect: allow
- name: a worker's approval taken back
  old: {spec: {role: worker}}
  expect: allow
- name: taken back by the controller
  controller: true
  fires: false
  expect: allow
