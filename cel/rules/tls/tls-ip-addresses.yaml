id: tls-ip-addresses
doc: Each entry of spec.etcd.tls.ipAddresses must be an IP address.
resource: etcds
path: spec.etcd.tls
expression: |
  !has(self.ipAddresses) || self.ipAddresses.all(a, isIP(a))
message: >-
  An entry of ipAddresses is refused: it is not an IP address. Write addresses such as 192.0.2.10, without a port or a prefix length, and list host names in dnsNames. (tls-ip-addresses)
reason: FieldValueInvalid
fieldPath: .ipAddresses
layers: [crd, webhook, vap]
binds: everyone
