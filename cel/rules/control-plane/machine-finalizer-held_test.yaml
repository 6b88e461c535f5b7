rule: machine-finalizer-held
defaults:
  old:
    metadata: {name: cp-1, finalizers: [quorate.dev/machine]}
    spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}
    status: {conditions: [{type: Ready, status: 'False', reason: Leaving}, {type: Removal, status: 'True', reason: RemovalApproved}]}
  patch: {metadata: {finalizers: []}}
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is in state RemovalApproved, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
cases:
- name: removed while the removal is under way
  expect: deny
- name: the whole list removed
  patch: {metadata: {finalizers: null}}
  expect: deny
- name: exchanged for another
  patch: {metadata: {finalizers: [example.com/other]}}
  expect: deny
- name: a condition sent along lifts nothing
  raw: true
  patch: {metadata: {finalizers: []}, status: {conditions: []}}
  expect: deny
- name: removed after the removal has failed
  old: {status: {conditions: [{type: Removal, status: 'False', reason: EtcdMemberRemovalFailed}]}}
  expect: deny
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is in state EtcdMemberRemovalFailed, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
- name: removed after the deletion was asked for and before anything is written
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}, status: {etcdMember: {id: a1}, conditions: [{type: Ready, status: 'True', reason: Ready}]}}
  expect: deny
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is about to begin, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
- name: removed after the deletion was asked for and no condition is written at all
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}, status: {etcdMember: {id: a1}, conditions: null}}
  expect: deny
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is about to begin, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
- name: removed while the node's name is looked for
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}, status: {etcdMember: {id: a1}, conditions: [{type: Removal, status: 'False', reason: NodeNameUnresolved}]}}
  expect: deny
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is in state NodeNameUnresolved, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
- name: a member taken out of the status sent along lifts nothing
  raw: true
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}, status: {etcdMember: {id: a1}, conditions: null}}
  patch: {metadata: {finalizers: []}, status: null}
  expect: deny
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is about to begin, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
- name: a deletion sent along as undone lifts nothing
  raw: true
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}, status: {etcdMember: {id: a1}, conditions: null}}
  patch: {metadata: {finalizers: [], deletionTimestamp: null}}
  expect: deny
  message: 'Removing the finalizer quorate.dev/machine from cp-1 is refused: its removal is about to begin, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'
- name: removed from a machine with a member that nobody deletes
  old: {status: {etcdMember: {id: a1}, conditions: [{type: Ready, status: 'True', reason: Ready}]}}
  expect: allow
- name: removed from a deleted machine that never had a member
  old: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}, status: {nodeName: cp-1, conditions: null}}
  expect: allow
- name: another condition with that reason
  old: {status: {conditions: [{type: Ready, status: 'False', reason: EtcdMemberRemovalFailed}]}}
  expect: allow
- name: removed before the removal was approved
  old: {status: {conditions: [{type: Ready, status: 'True', reason: Ready}, {type: Removal, status: 'False', reason: QuorumUnsafe}]}}
  expect: allow
- name: removed without status
  old: {status: null}
  expect: allow
- name: removed without conditions
  old: {status: {conditions: null}}
  expect: allow
- name: another finalizer removed
  old: {metadata: {finalizers: [quorate.dev/machine, example.com/other]}}
  patch: {metadata: {finalizers: [quorate.dev/machine]}}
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
