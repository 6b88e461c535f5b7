id: peer-address-immutable
doc: After the cluster has formed, peerPort cannot be changed.
resource: etcds
# The API server fills in 2380 where spec.etcd is set.
expression: |
  !(has(oldSelf.status) && has(oldSelf.status.clusterID)
    && (has(oldSelf.spec.etcd) ? oldSelf.spec.etcd.peerPort : 2380) != (has(self.spec.etcd) ? self.spec.etcd.peerPort : 2380))
message: >-
  Changing peerPort is refused: it is part of the peer URL under which each member is registered. Instead, create a new Etcd with the new
  port that joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
