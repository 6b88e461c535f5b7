id: cipher-suites-with-tls13
doc: The option cipher-suites cannot be set together with tls-min-version TLS1.3.
resource: etcds
path: spec.etcd
# Options that do not change are not judged, so that stored objects stay editable.
expression: |
  self.?options == oldSelf.?options
  || !self.?options[?'cipher-suites'].hasValue() || self.options[?'tls-min-version'] != optional.of('TLS1.3')
message: >-
  Setting cipher-suites together with tls-min-version TLS1.3 is refused: etcd would not start, because the suites of TLS 1.3 cannot be chosen. Remove one of the two options. (cipher-suites-with-tls13)
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook]
binds: everyone
