id: peer-urls-for-every-member
doc: additionalAdvertisePeerURLs must have one entry for every member.
resource: etcds
path: spec
expression: |
  !self.?etcd.?additionalAdvertisePeerURLs.hasValue()
  || ['0', '1', '2', '3', '4', '5', '6', '7', '8'].all(i, int(i) >= self.replicas
    || self.etcd.additionalAdvertisePeerURLs.exists_one(m, m.memberName.endsWith(i)))
message: >-
  A member without an additional peer URL is refused: members outside this Kubernetes cluster could not reach it. Add one entry for each of spec.replicas, whose memberName is the name of the pod, such as orders-0 for the Etcd orders. (peer-urls-for-every-member)
reason: FieldValueInvalid
fieldPath: .etcd.additionalAdvertisePeerURLs
layers: [crd, webhook, vap]
binds: everyone
