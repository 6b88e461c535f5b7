id: credentials-without-tls
doc: Warns when an ExternalEtcdBackup has a Secret, and endpoints without TLS.
resource: externaletcdbackups
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && oldSelf.spec.?endpoints == self.spec.?endpoints && has(oldSelf.spec.credentialsRef)
  || !has(self.spec.credentialsRef) || self.spec.?endpoints.orValue([]).all(e, e.startsWith('https:'))
message: >-
  spec.endpoints begin with http://, so the certificates of spec.credentialsRef cannot be used, and a password is sent unencrypted. If
  etcd has TLS, use https://. (credentials-without-tls)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
