rule: network-policy-kept
defaults:
  old:
    metadata: {ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}
    spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}
  message: >-
    Changing or deleting an Etcd's NetworkPolicy is refused: the members could be cut off from each other, or be open to every pod.
    Change spec.networkPolicy of the Etcd instead, or add another NetworkPolicy. (network-policy-kept)
cases:
- {name: deleted, operation: DELETE, expect: deny}
- {name: nobody admitted, patch: {spec: {ingress: null}}, expect: deny}
- {name: a label added, patch: {metadata: {labels: {team: storage}}}, expect: allow}
- {name: a user's NetworkPolicy with the same labels, operation: DELETE, old: {metadata: {ownerReferences: null}}, expect: allow}
- name: of another owner
  operation: DELETE
  old: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: App, name: shop, uid: b}]}}
  expect: allow
