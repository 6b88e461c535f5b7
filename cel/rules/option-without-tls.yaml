id: option-without-tls
doc: Warns when the option cipher-suites or tls-min-version is set for an Etcd without TLS.
resource: etcds
path: spec.etcd
action: warn
expression: |
  self == oldSelf || self.?tls.hasValue() || self.?clientTLS.hasValue() || self.?peerTLS.hasValue()
  || !['cipher-suites', 'tls-min-version'].exists(name, name in self.?options.orValue({}))
message: >-
  cipher-suites and tls-min-version have no effect, because this Etcd does not use TLS. To let Quorate issue certificates, set spec.etcd.tls to {}. (option-without-tls)
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook]
binds: everyone
