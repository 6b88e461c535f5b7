id: network-policy-kept
doc: An Etcd's NetworkPolicy can be changed or deleted only through the Etcd.
resource: networking.k8s.io/v1/networkpolicies
operations: [UPDATE, DELETE]
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
  || request.operation == 'UPDATE' && self.spec == oldSelf.spec
message: >-
  Changing or deleting an Etcd's NetworkPolicy is refused: the members could be cut off from each other, or be open to every pod.
  Change spec.networkPolicy of the Etcd instead, or add another NetworkPolicy. (network-policy-kept)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
