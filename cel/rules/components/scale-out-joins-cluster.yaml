id: scale-out-joins-cluster
doc: An ExternalEtcd's StatefulSet cannot get pods that would visibly form a cluster of their own, or whose volumes hold another one.
resource: apps/v1/statefulsets
protects: [externaletcds]
subresources: ['', scale]
operations: [UPDATE]
variables:
- name: strays
  expression: cluster.newPods.filter(p, !p.hasData && p.formsOwnCluster)
# Where no member has data, the new cluster is the only one.
- name: isFirstStart
  expression: '!cluster.members.exists(m, m.hasData) && !cluster.newPods.exists(p, p.hasData)'
- name: diverged
  expression: cluster.newPods.filter(p, p.isDiverged)
- name: howToJoin
  expression: |
    'Set that option to existing in the chart, and add one replica at a time. The status then says if its member has to be added.'
- name: cause
  expression: |
    variables.diverged != []
    ? 'the PVCs of %s hold the data of another cluster than %s. Delete them first.'.format([
      variables.diverged.map(p, p.name).join(' and '), variables.etcdInMessage])
    : '%s would start without data and with initial-cluster-state=new, and would not join %s. %s'.format([
      variables.strays.map(p, p.name).join(' and '), variables.etcdInMessage, variables.howToJoin])
expression: |
  !cluster.isGuarded || variables.diverged == [] && (variables.strays == [] || variables.isFirstStart)
message: >-
  Scaling out this StatefulSet is refused: its new pods would form a cluster of their own. Set etcd's initial-cluster-state to existing,
  or annotate the StatefulSet with quorate.dev/skip-protection=true. (scale-out-joins-cluster)
messageExpression: |
  'Scaling StatefulSet %s to %d is refused: %s'.format([oldSelf.metadata.name, self.spec.replicas, variables.cause])
  + variables.statefulSetOverride + ' (scale-out-joins-cluster)'
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [webhook]
binds: all-but-controller
