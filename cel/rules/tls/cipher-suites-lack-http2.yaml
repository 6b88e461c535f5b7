id: cipher-suites-lack-http2
doc: Warns when the option cipher-suites lacks the suite that etcd needs to serve clients with TLS.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && self.spec.?etcd == oldSelf.spec.?etcd || !variables.hasClientTLS
  || [?self.spec.?etcd.?options[?'cipher-suites']].all(suites,
    string(dyn(suites)).matches('TLS_ECDHE_(ECDSA|RSA)_WITH_AES_128_GCM_SHA256'))
message: >-
  cipher-suites lacks the suite that HTTP/2 requires, so etcd will not start. Add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, or TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 for an RSA certificate. (cipher-suites-lack-http2)
reason: FieldValueInvalid
fieldPath: .spec.etcd.options
layers: [webhook]
binds: everyone
