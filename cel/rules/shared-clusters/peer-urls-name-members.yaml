id: peer-urls-name-members
doc: Each memberName in additionalAdvertisePeerURLs must be the name of a pod of this Etcd.
resource: etcds
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && self.spec.?etcd.?additionalAdvertisePeerURLs == oldSelf.spec.?etcd.?additionalAdvertisePeerURLs
  || self.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).all(m, m.memberName.matches('^' + request.name + '-[0-8]$'))
message: >-
  This memberName is refused: the Etcd has no such member. Use the name of the pod, such as orders-0 for the Etcd orders. (peer-urls-name-members)
reason: FieldValueInvalid
fieldPath: .spec.etcd.additionalAdvertisePeerURLs
layers: [webhook, vap]
binds: everyone
