id: scale-out-joins-cluster
doc: An ExternalEtcd's StatefulSet cannot get pods without data that would visibly form a cluster of their own.
resource: apps/v1/statefulsets
protects: [externaletcds]
subresources: ['', scale]
operations: [UPDATE]
variables:
- name: strays
  expression: cluster.newPods.filter(p, !p.hasData && p.formsOwnCluster)
# Where no member has data, the new cluster is the only one.
expression: |
  !cluster.isGuarded || variables.strays == [] || !cluster.members.exists(m, m.hasData) && !cluster.newPods.exists(p, p.hasData)
message: >-
  Scaling out this StatefulSet is refused: its new pods would form a cluster of their own. Set etcd's initial-cluster-state to existing,
  or annotate the StatefulSet with quorate.dev/skip-protection=true. (scale-out-joins-cluster)
messageExpression: |
  'Scaling StatefulSet %s to %d is refused: %s would start without data and with initial-cluster-state=new, and would not join %s.'.format([
    oldSelf.metadata.name, self.spec.replicas, variables.strays.map(p, p.name).join(' and '), variables.etcdInMessage])
  + ' Set that option to existing in the chart, and add one replica at a time. The status then says if its member has to be added.'
  + variables.statefulSetOverride + ' (scale-out-joins-cluster)'
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [webhook]
binds: all-but-controller
