id: etcd-operation-needs-override
doc: Creating an EtcdOperation requires the RBAC verb override on the Etcd.
resource: etcdoperations
operations: [CREATE]
expression: |
  authorizer.group('quorate.dev').resource('etcds').namespace(request.namespace).name(self.spec.etcdRef.name).check('override').allowed()
message: >-
  Restoring or recovering is refused without the verb override on the Etcd. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (etcd-operation-needs-override)
reason: FieldValueForbidden
fieldPath: .spec.etcdRef
layers: [webhook, vap]
binds: all-but-controller
