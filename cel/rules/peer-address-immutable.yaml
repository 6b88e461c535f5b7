id: peer-address-immutable
doc: After the cluster has formed, peerPort cannot be changed and peerTLS cannot be enabled or disabled.
resource: etcds
# Both are part of every member's peer URL, which the cluster's own list has. The API server fills in 2380 where spec.etcd is set.
expression: |
  !(has(oldSelf.status) && has(oldSelf.status.clusterID)
    && ((has(oldSelf.spec.etcd) ? oldSelf.spec.etcd.peerPort : 2380)
        != (has(self.spec.etcd) ? self.spec.etcd.peerPort : 2380)
      || (has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.peerTLS))
        != (has(self.spec.etcd) && has(self.spec.etcd.peerTLS))))
message: >-
  Changing peerPort, or enabling or disabling peerTLS, is refused: both are part of the peer URL under which each member is registered. Instead, create a new Etcd with the new settings that joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
