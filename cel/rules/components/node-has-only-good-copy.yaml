id: node-has-only-good-copy
doc: While an Etcd's members have different data, a Node's deletion or a NoExecute taint cannot stop one that may have the only good copy.
resource: v1/nodes
operations: [UPDATE, DELETE]
expression: |
  !cluster.members.exists(m, m.risksOnlyGoodCopy) || cluster.isQuorumLost
message: >-
  Deleting or tainting this Node is refused: the members of an Etcd have different data, and one on this Node may have the only good copy. Choose the data to keep with a command from the status of the Etcd. (node-has-only-good-copy)
messageExpression: |
  '%s is refused: the members of %s have different data, and one on this Node may have the only good copy.'.format([
    variables.refusedRequest, variables.etcdInMessage])
  + variables.howToEndDispute + variables.override + ' (node-has-only-good-copy)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
