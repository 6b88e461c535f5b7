id: endpoints-need-credentials
doc: Warns when an ExternalEtcdBackup has endpoints with TLS, and no Secret.
resource: externaletcdbackups
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && oldSelf.spec.?endpoints == self.spec.?endpoints && has(oldSelf.spec.credentialsRef) == has(self.spec.credentialsRef)
  || has(self.spec.credentialsRef) || self.spec.?endpoints.orValue([]).all(e, e.startsWith('http:'))
message: >-
  spec.credentialsRef is not set, so Quorate trusts only public CAs and has no client certificate. Most clusters need a Secret with
  ca.crt, tls.crt and tls.key. (endpoints-need-credentials)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
