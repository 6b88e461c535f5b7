id: cipher-suites-lack-ecdsa
doc: Warns when no suite in the option cipher-suites fits the ECDSA certificates of spec.etcd.tls.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && self.spec.?etcd == oldSelf.spec.?etcd || !variables.protocols[0].issuesClientTLS
  || [?self.spec.?etcd.?options[?'cipher-suites']].all(suites, string(dyn(suites)).contains('_ECDSA_'))
message: >-
  cipher-suites has no ECDSA suite, but spec.etcd.tls issues ECDSA certificates, so no client can connect with TLS 1.2. Add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256. (cipher-suites-lack-ecdsa)
reason: FieldValueInvalid
fieldPath: .spec.etcd.options
layers: [webhook]
binds: everyone
