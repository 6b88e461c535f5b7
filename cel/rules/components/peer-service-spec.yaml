id: peer-service-spec
doc: The headless Service keeps publishing the name of every member.
resource: v1/services
operations: [UPDATE]
expression: |
  oldSelf.spec.clusterIP != 'None'
  || self.spec.?selector == oldSelf.spec.?selector
    && self.spec.?publishNotReadyAddresses == oldSelf.spec.?publishNotReadyAddresses
    && self.spec.type == oldSelf.spec.type
message: >-
  Changing the selector, the type or publishNotReadyAddresses of an Etcd's peer Service is refused: the members could no longer find each other, which costs the quorum. To expose etcd in another way, create a Service of your own. (peer-service-spec)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
