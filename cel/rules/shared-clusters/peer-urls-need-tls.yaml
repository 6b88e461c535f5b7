id: peer-urls-need-tls
doc: additionalAdvertisePeerURLs requires TLS between members, and HTTPS URLs with a valid host.
resource: etcds
path: spec.etcd
# peer-urls-after-tls checks that the members use TLS.
expression: |
  !has(self.additionalAdvertisePeerURLs)
  || (has(self.peerTLS) || (has(self.tls) ? self.tls.?peers.orValue(true) : !has(self.clientTLS)))
    && self.additionalAdvertisePeerURLs.all(m, m.urls.all(u, u.matches(r'^https://([a-z0-9-]+(\.[a-z0-9-]+)*|\[[0-9a-f:]+\]):[0-9]+$')))
message: >-
  These additional peer URLs are refused: without peer TLS, anybody who reaches them could read and change all data. Set spec.etcd.tls or
  spec.etcd.peerTLS, and write each URL as https://host:port in lower case. (peer-urls-need-tls)
reason: FieldValueInvalid
fieldPath: .additionalAdvertisePeerURLs
layers: [crd, webhook, vap]
binds: everyone
