id: client-service-spec
doc: An Etcd's client Service must keep leading to its members.
resource: v1/services
operations: [UPDATE]
# An ExternalName Service gives up its address, and would get another one when the controller reverts the change.
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd' && owner.name == request.name)
  || self.spec.?selector == oldSelf.spec.?selector && self.spec.type != 'ExternalName'
message: >-
  Changing the selector of an Etcd's client Service, or making it an ExternalName, is refused: clients would no longer reach etcd,
  or would write to another cluster. To direct clients elsewhere, create a separate Service. (client-service-spec)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
