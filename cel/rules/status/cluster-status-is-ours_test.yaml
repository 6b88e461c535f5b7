rule: cluster-status-is-ours
# covers: B-1
defaults:
  subresource: status
  old:
    metadata: {name: prod}
    spec: {endpoint: 'https://k8s.example.com:6443', controlPlane: {count: 3}, secretsBundleRef: {name: prod-talos}}
    status:
      conditions: [{type: Quorate, status: 'True', reason: Quorate}]
      members: [{id: a1, name: cp-1, role: voter, started: true, healthy: true}, {id: a2, name: cp-2, role: voter, started: true, healthy: false}]
  message: 'Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch, restoreMarker or problems of prod as alice@example.com is refused: only the controller can write these status fields. Repair or change the cluster instead, and the controller will update the status. (cluster-status-is-ours)'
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
- name: an ill member called healthy
  patch: {status: {members: [{id: a1, name: cp-1, role: voter, started: true, healthy: true}, {id: a2, name: cp-2, role: voter, started: true, healthy: true}]}}
  expect: deny
- name: the members taken away
  patch: {status: {members: null}}
  expect: deny
- name: members forged where there was no status
  old: {status: null}
  patch: {status: {members: [{id: a1, name: cp-1, role: voter, started: true, healthy: true}]}}
  expect: deny
- name: a lock forged
  patch: {status: {lock: {holder: alice, operation: mine, acquiredAt: '2026-01-31T02:00:00Z'}}}
  expect: deny
- name: the lock broken
  old: {status: {lock: {holder: quorate, operation: remove talosmachine cp-2, acquiredAt: '2026-01-31T02:00:00Z'}}}
  patch: {status: {lock: null}}
  expect: deny
- name: the cluster ID written
  patch: {status: {clusterID: cdf818194e3a8c32}}
  expect: deny
- name: the Talos cluster's ID written
  patch: {status: {talosClusterID: ozNo7rrzFTEzgnFwWaFVz2}}
  expect: deny
- name: the Talos cluster's ID taken away
  old: {status: {talosClusterID: ozNo7rrzFTEzgnFwWaFVz2}}
  patch: {status: {talosClusterID: null}}
  expect: deny
- name: the last marker forgotten
  old: {status: {restoreMarker: {epoch: 7, sequence: 40, ended: true}}}
  patch: {status: {restoreMarker: null}}
  expect: deny
- name: the ledger written
  patch: {status: {removedMembers: [{id: a2, name: cp-2, clusterID: cdf818194e3a8c32, state: confirmed, at: '2026-01-31T02:00:00Z'}]}}
  expect: deny
- name: the epoch written
  patch: {status: {restoreEpoch: 7}}
  expect: deny
- name: a condition written
  patch: {status: {conditions: [{type: example.com/Checked, status: 'True', reason: Checked}]}}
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
  patch: {status: {members: [{id: a1, name: cp-1, role: voter, started: true, healthy: true}, {id: a2, name: cp-2, role: voter, started: true, healthy: true}]}}
  fires: false
  expect: allow
- name: a namesake of the controller is a stranger
  user: {name: 'system:serviceaccount:default:quorate-controller', groups: ['system:serviceaccounts']}
  patch: {status: {members: [{id: a1, name: cp-1, role: voter, started: true, healthy: true}, {id: a2, name: cp-2, role: voter, started: true, healthy: true}]}}
  expect: deny
  message: 'Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch, restoreMarker or problems of prod as system:serviceaccount:default:quorate-controller is refused: only the controller can write these status fields. Repair or change the cluster instead, and the controller will update the status. (cluster-status-is-ours)'
