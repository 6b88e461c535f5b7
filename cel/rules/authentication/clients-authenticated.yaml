id: clients-authenticated
doc: An Etcd can begin to admit clients without a certificate or a password only with spec.etcd.insecure.
resource: etcds
operations: [CREATE, UPDATE]
expression: |
  !variables.admitsAnyClient[0] || variables.mayBeOpen || oldSelf != null && variables.admitsAnyClient[1]
message: >-
  These settings are refused: any pod could read and overwrite every key. Use TLS with client certificates, or set spec.etcd.auth. To
  accept that, set spec.etcd.insecure to true, and keep tls if the traffic should be encrypted. (clients-authenticated)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [webhook, vap]
binds: everyone
