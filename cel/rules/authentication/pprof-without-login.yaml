id: pprof-without-login
doc: Warns when the option enable-pprof opens the profiles to clients that spec.etcd.auth would keep out.
resource: etcds
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && self.spec.?etcd == oldSelf.spec.?etcd || self.spec.?etcd.?options[?'enable-pprof'] != optional.of('true')
  || !variables.protocols[0].hasAuth || variables.verifiesCertificates[0]
message: >-
  enable-pprof serves /debug/pprof at the client port, and spec.etcd.auth does not protect that path. Require client certificates, or turn the option off after use. (pprof-without-login)
reason: FieldValueInvalid
fieldPath: .spec.etcd.options
layers: [webhook]
binds: everyone
