id: scale-down-leaves-voters
doc: Warns that scaling down an ExternalEtcd's StatefulSet does not remove the members from etcd.
resource: apps/v1/statefulsets
protects: [externaletcds]
subresources: ['', scale]
operations: [UPDATE]
action: warn
expression: |
  self.spec.replicas == 0 || !variables.targets.exists(m, m.votes)
message: >-
  Unless the chart removes the stopped members from etcd, run etcdctl member remove for each. (scale-down-leaves-voters)
messageExpression: |
  'The stopped members still count as voters, which can hold up restarts and drains. Unless the chart removes them from etcd, run: '
  + variables.targets.filter(m, m.votes).map(m, 'etcdctl member remove ' + m.id).join('; ') + ' (scale-down-leaves-voters)'
reason: FieldValueInvalid
fieldPath: .spec.replicas
layers: [webhook]
binds: all-but-controller
