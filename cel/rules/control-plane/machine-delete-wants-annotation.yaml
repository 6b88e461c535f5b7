id: machine-delete-wants-annotation
doc: Deleting a TalosMachine requires the annotation quorate.dev/allow-delete=true, unless its TalosCluster is deleted or being deleted, in which case the node is left untouched.
resource: talosmachines
operations: [DELETE]
live:
  cluster:
    resource: talosclusters
    name: oldSelf.spec.clusterRef.name
# Without a cluster the controller lets the machine go and leaves node and etcd as they are. The namespace
# controller deletes in any order and annotates nothing, so a refusal would keep the namespace for ever.
expression: |
  live.cluster == null
  || has(live.cluster.metadata.deletionTimestamp)
  || oldSelf.metadata.?annotations[?'quorate.dev/allow-delete'] == optional.of('true')
message: >-
  Deleting a TalosMachine is refused without the annotation quorate.dev/allow-delete=true: it drains the node and removes its etcd member. Set the annotation, then delete again. (machine-delete-wants-annotation)
messageExpression: |
  'Deleting machine %s is refused: it would drain the node and, on a control plane node, remove its etcd member. To confirm, run kubectl annotate talosmachine %s quorate.dev/allow-delete=true and delete again. (machine-delete-wants-annotation)'.format([
    oldSelf.metadata.name, oldSelf.metadata.name])
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [webhook]
binds: everyone
