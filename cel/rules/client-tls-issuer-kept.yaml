id: client-tls-issuer-kept
doc: After the cluster has formed, spec.etcd.tls can replace clientTLS only while the members trust Quorate's CA.
resource: etcds
expression: |
  !oldSelf.?status.?clusterID.hasValue()
  || !(oldSelf.spec.?etcd.?clientTLS.hasValue() && self.spec.?etcd.?tls.hasValue() && !has(self.spec.etcd.clientTLS))
  || has(oldSelf.status.trustedManagedCAs) && 'client' in oldSelf.status.trustedManagedCAs
message: >-
  Replacing clientTLS with tls is refused: the running members do not trust Quorate's CA, and Quorate could not restart them safely. Turn client TLS off first, and wait for condition Ready. (client-tls-issuer-kept)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
