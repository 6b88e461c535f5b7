id: peer-address-immutable
doc: After the cluster has formed, peerPort cannot be changed.
resource: etcds
# The API server fills in 2380 where spec.etcd is set.
expression: |
  self.spec.?etcd.?peerPort.orValue(2380) == oldSelf.spec.?etcd.?peerPort.orValue(2380) || !oldSelf.?status.?clusterID.hasValue()
message: >-
  Changing peerPort is refused: it is part of the peer URL under which each member is registered. Instead, create a new Etcd with the new
  port that joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
