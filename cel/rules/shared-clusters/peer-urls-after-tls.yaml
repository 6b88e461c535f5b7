id: peer-urls-after-tls
doc: additionalAdvertisePeerURLs can be added only once the members use TLS between each other.
resource: etcds
operations: [CREATE, UPDATE]
# For a spec that names TLS, peer-urls-need-tls checks that it includes the members.
expression: |
  !self.spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
  || oldSelf.?spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
  || (oldSelf.?status.?clusterID.hasValue() && has(oldSelf.status.peerTLS) ? oldSelf.status.peerTLS == 'Enabled'
    : variables.hasDefaultTLS || has(self.spec.etcd.tls) || has(self.spec.etcd.peerTLS) || has(self.spec.etcd.clientTLS))
message: >-
  Additional peer URLs are refused: the members do not use TLS between each other, so anybody who reaches those URLs could read and change
  all data. Set spec.etcd.tls or spec.etcd.peerTLS first, and wait until status.peerTLS is Enabled. (peer-urls-after-tls)
reason: FieldValueForbidden
fieldPath: .spec.etcd.additionalAdvertisePeerURLs
layers: [webhook, vap]
binds: everyone
