id: peer-address-immutable
doc: After the cluster has formed, peerPort cannot be changed and peerTLS cannot enable or disable TLS between members.
resource: etcds
# Both are part of every member's peer URL, which the cluster's own list has. The API server fills in 2380 where spec.etcd is set.
expression: |
  !(has(oldSelf.status) && has(oldSelf.status.clusterID)
    && ((has(oldSelf.spec.etcd) ? oldSelf.spec.etcd.peerPort : 2380)
        != (has(self.spec.etcd) ? self.spec.etcd.peerPort : 2380)
      || (oldSelf.spec.?etcd.?peerTLS.hasValue()
        ? !self.spec.?etcd.?peerTLS.hasValue() && !(self.spec.?etcd.?tls.hasValue() && self.spec.etcd.tls.?peers.orValue(true))
        : self.spec.?etcd.?peerTLS.hasValue() && !(oldSelf.spec.?etcd.?tls.hasValue() && oldSelf.spec.etcd.tls.?peers.orValue(true)))))
message: >-
  Changing peerPort, or enabling or disabling peerTLS, is refused: both are part of the peer URL under which each member is registered. Instead, create a new Etcd with the new settings that joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
