id: pprof-without-login
doc: Warns when the option enable-pprof opens the profiles to clients that spec.etcd.auth would keep out.
resource: etcds
path: spec.etcd
action: warn
expression: |
  self == oldSelf || self.?options[?'enable-pprof'] != optional.of('true') || !has(self.auth) || self.auth.?disabled.orValue(false)
  || (has(self.tls) || has(self.clientTLS)) && self.?clientCertificates != optional.of('Ignored')
message: >-
  enable-pprof serves /debug/pprof at the client port, and spec.etcd.auth does not protect that path. Require client certificates, or turn the option off after use. (pprof-without-login)
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook]
binds: everyone
