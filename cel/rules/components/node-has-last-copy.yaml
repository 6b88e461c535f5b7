id: node-has-last-copy
doc: A Node's deletion or a NoExecute taint cannot stop an ExternalEtcd's pod whose data would go with it, unless a quorum keeps that data.
resource: v1/nodes
protects: [externaletcds]
operations: [UPDATE, DELETE]
expression: |
  !cluster.isGuarded || !cluster.risksData || !variables.destroysDivergedData && (variables.keepsQuorum || variables.takesOnlyFormerMembers)
message: >-
  Deleting or tainting this Node is refused: the pod of an ExternalEtcd would lose its data, which may be the last copy.
  To go ahead anyway, annotate the Node with quorate.dev/skip-protection=true. (node-has-last-copy)
messageExpression: |
  '%s is refused: Kubernetes would stop %s, whose data would not outlast the pod, and may be the last copy in %s.'.format([
    variables.refusedRequest, variables.targetNames.join(' and '), variables.etcdInMessage])
  + variables.override + ' (node-has-last-copy)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
