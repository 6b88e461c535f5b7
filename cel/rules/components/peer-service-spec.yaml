id: peer-service-spec
doc: An Etcd's headless peer Service must keep publishing the DNS name of every member.
resource: v1/services
operations: [UPDATE]
expression: |
  oldSelf.spec.clusterIP != 'None'
  || self.spec.?selector == oldSelf.spec.?selector
    && self.spec.?publishNotReadyAddresses == oldSelf.spec.?publishNotReadyAddresses
    && self.spec.type == oldSelf.spec.type
message: >-
  Changing the selector, the type or publishNotReadyAddresses of an Etcd's peer Service is refused: the members could no longer reach each other and would lose quorum. To expose etcd in another way, create a separate Service. (peer-service-spec)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
