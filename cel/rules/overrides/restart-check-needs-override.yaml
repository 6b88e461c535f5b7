id: restart-check-needs-override
doc: Setting the annotation quorate.dev/skip-restart-check requires the RBAC verb override on the Etcd.
resource: etcds
operations: [CREATE, UPDATE]
expression: |
  self.metadata.?annotations[?'quorate.dev/skip-restart-check'] != optional.of('true')
  || oldSelf != null && oldSelf.metadata.?annotations[?'quorate.dev/skip-restart-check'] == optional.of('true')
  || authorizer.group('quorate.dev').resource('etcds').namespace(request.namespace).name(request.name).check('override').allowed()
message: >-
  Setting quorate.dev/skip-restart-check is refused without the verb override on the Etcd: Quorate would stop healthy members that might not start again. Ask an administrator to grant the verb, for instance with the ClusterRole quorate-override. (restart-check-needs-override)
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [webhook, vap]
binds: all-but-controller
