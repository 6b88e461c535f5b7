id: option-without-tls
doc: Warns when the option cipher-suites or tls-min-version is set for an Etcd without TLS.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && self.spec.?etcd == oldSelf.spec.?etcd || variables.hasClientTLS || variables.hasPeerTLS[0]
  || !['cipher-suites', 'tls-min-version'].exists(name, name in self.spec.?etcd.?options.orValue({}))
message: >-
  cipher-suites and tls-min-version have no effect, because this Etcd does not use TLS. To let Quorate issue certificates, set spec.etcd.tls to {}. (option-without-tls)
reason: FieldValueInvalid
fieldPath: .spec.etcd.options
layers: [webhook]
binds: everyone
