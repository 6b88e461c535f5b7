id: endpoints-client-port
doc: Warns when an endpoint of an ExternalEtcdBackup has etcd's usual port for peers or for metrics.
resource: externaletcdbackups
action: warn
operations: [CREATE, UPDATE]
expression: |
  oldSelf != null && oldSelf.spec.?endpoints == self.spec.?endpoints
  || self.spec.?endpoints.orValue([]).all(e, !e.matches(':238[01]$'))
message: >-
  spec.endpoints: etcd usually serves its peers on port 2380, and its metrics on 2381. Use the port for clients, which is usually 2379.
  (endpoints-client-port)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: everyone
