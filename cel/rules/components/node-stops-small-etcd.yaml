id: node-stops-small-etcd
doc: Warns that a Node's deletion or a NoExecute taint stops an Etcd of one or two members.
resource: v1/nodes
protects: [etcds, externaletcds]
operations: [UPDATE, DELETE]
action: warn
expression: |
  !cluster.isGuarded || !cluster.isTooSmall || !variables.disruptsMember
message: >-
  An Etcd on this Node cannot spare a member, and is unavailable until its pod runs again. (node-stops-small-etcd)
messageExpression: |
  'Kubernetes will stop %s. %s cannot spare a member, and is unavailable until all its pods run again.'.format([
    variables.targetNames.join(' and '), variables.etcdInMessage])
  + (cluster.risksData ? ' Its volume was deleted, so the member may not start again. See the status of the Etcd.' : '')
  + ' (node-stops-small-etcd)'
reason: FieldValueInvalid
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
