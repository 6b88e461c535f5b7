id: only-good-copy
doc: While the members have different data, the serving pod and the volume of a member that may have the only good copy cannot be deleted.
resources: [v1/pods, v1/persistentvolumeclaims, v1/persistentvolumes]
operations: [DELETE]
expression: |
  !cluster.members.exists(m, m.risksOnlyGoodCopy)
message: >-
  Deleting this pod or PVC is refused: the members have different data, and this one may have the only good copy. Choose the data to keep with a command from the status of the Etcd. (only-good-copy)
messageExpression: |
  '%s is refused: the members of %s have different data, and this one may have the only good copy.'.format([
    variables.refusedRequest, variables.etcdInMessage])
  + variables.howToEndDispute + ' (only-good-copy)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
