id: peer-urls-for-every-member
doc: additionalAdvertisePeerURLs must have an entry for every member.
resource: etcds
expression: |
  !self.spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
  || self.spec.etcd.additionalAdvertisePeerURLs.filter(m, m.memberName.matches('-[0-8]$')
    && m.memberName.substring(0, m.memberName.size() - 2) == self.metadata.name
    && int(m.memberName.substring(m.memberName.size() - 1)) < self.spec.replicas).size() == self.spec.replicas
message: >-
  A member without an additional peer URL is refused: members outside this Kubernetes cluster could not reach it. Add an entry for each of spec.replicas, whose memberName is the name of the pod, such as orders-0 for the Etcd orders. (peer-urls-for-every-member)
reason: FieldValueInvalid
fieldPath: .spec.etcd.additionalAdvertisePeerURLs
layers: [crd, webhook, vap]
binds: everyone
