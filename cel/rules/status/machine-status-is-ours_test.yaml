rule: machine-status-is-ours
# covers: B-1
defaults:
  subresource: status
  old:
    metadata: {name: cp-1}
    spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}
    status:
      address: 192.0.2.11
      nodeName: cp-1
      etcdMember: {id: a1}
      conditions: [{type: Ready, status: 'False', reason: Leaving}, {type: Removal, status: 'True', reason: RemovalApproved}]
  message: 'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName, observedReconcileRequest or problems of cp-1 as alice@example.com is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'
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
- name: the member taken away
  patch: {status: {etcdMember: null}}
  expect: deny
- name: another member written
  patch: {status: {etcdMember: {id: a2}}}
  expect: deny
- name: a member forged where there was no status
  old: {status: null}
  patch: {status: {etcdMember: {id: a1}}}
  expect: deny
- name: the removal taken away
  patch: {status: {conditions: [{type: Ready, status: 'False', reason: Leaving}]}}
  expect: deny
- name: the removal set False
  patch: {status: {conditions: [{type: Ready, status: 'False', reason: Leaving}, {type: Removal, status: 'False', reason: Forged}]}}
  expect: deny
- name: readiness forged
  patch: {status: {conditions: [{type: Ready, status: 'True', reason: Forged}, {type: Removal, status: 'True', reason: RemovalApproved}]}}
  expect: deny
- name: a condition forged where there was no status
  old: {status: null}
  patch: {status: {conditions: [{type: Ready, status: 'True', reason: Forged}]}}
  expect: deny
- name: all conditions taken away
  patch: {status: {conditions: null}}
  expect: deny
- name: another address
  patch: {status: {address: 192.0.2.66}}
  expect: deny
- name: an address of etcd forged
  patch: {status: {etcdAddress: 192.0.2.13}}
  expect: deny
- name: wrong voters forged
  patch: {status: {conditions: [{type: Ready, status: 'False', reason: Leaving}, {type: Removal, status: 'True', reason: RemovalApproved}, {type: WrongVoters, status: 'True', reason: Forged}]}}
  expect: deny
- name: wrong voters taken away
  old: {status: {conditions: [{type: WrongVoters, status: 'True', reason: WrongVoters}]}}
  patch: {status: {conditions: null}}
  expect: deny
- name: another node
  patch: {status: {nodeName: cp-6}}
  expect: deny
- name: an echo forged
  patch: {status: {observedReconcileRequest: again}}
  expect: deny
- name: another condition written
  patch: {status: {conditions: [{type: Ready, status: 'False', reason: Leaving}, {type: Removal, status: 'True', reason: RemovalApproved}, {type: example.com/Checked, status: 'True', reason: Checked}]}}
  expect: allow
- name: another condition taken away
  old: {status: {conditions: [{type: example.com/Checked, status: 'True', reason: Checked}, {type: Ready, status: 'False', reason: Leaving}]}}
  patch: {status: {conditions: [{type: Ready, status: 'False', reason: Leaving}]}}
  expect: allow
- name: the cluster endpoint written
  patch: {status: {clusterEndpoint: 192.0.2.10}}
  expect: deny
- name: another field written
  patch: {status: {observedGeneration: 2}}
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
  patch: {status: {etcdMember: null}}
  fires: false
  expect: allow
- name: a namesake of the controller is a stranger
  user: {name: 'system:serviceaccount:default:quorate-controller', groups: ['system:serviceaccounts']}
  patch: {status: {etcdMember: null}}
  expect: deny
  message: 'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName, observedReconcileRequest or problems of cp-1 as system:serviceaccount:default:quorate-controller is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'
