id: client-tls-issuer-kept
doc: After the cluster has formed, Quorate's certificates can replace clientTLS only while the members trust Quorate's CA.
resource: etcds
expression: |
  !oldSelf.spec.?etcd.?clientTLS.hasValue() || self.spec.?etcd.?clientTLS.hasValue() || !oldSelf.?status.?clusterID.hasValue()
  // Client TLS is turned off. A spec that names no TLS has it if the members use TLS between each other.
  || (self.spec.?etcd.?tls.hasValue() ? !self.spec.etcd.tls.?clients.orValue(true)
    : self.spec.?etcd.?peerTLS.hasValue() || !(has(oldSelf.status.peerTLS) && oldSelf.status.peerTLS in ['Switching', 'Enabled']))
  || has(oldSelf.status.trustedManagedCAs) && 'client' in oldSelf.status.trustedManagedCAs
message: >-
  Replacing clientTLS with tls is refused: the running members do not trust Quorate's CA, and Quorate could not restart them safely. Turn
  client TLS off first, and wait for condition Ready. (client-tls-issuer-kept)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
