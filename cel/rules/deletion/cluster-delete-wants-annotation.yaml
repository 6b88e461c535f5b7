id: cluster-delete-wants-annotation
doc: Deleting a TalosCluster that has been restored requires the annotation quorate.dev/allow-delete=true, unless its namespace is being deleted.
resource: talosclusters
operations: [DELETE]
# A forced apply deletes and recreates the TalosCluster and its TalosOperations, and would then wipe the control plane again.
expression: |
  !oldSelf.?status.?restoreEpoch.hasValue()
  || oldSelf.metadata.?annotations[?'quorate.dev/allow-delete'] == optional.of('true')
  || request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']
message: >-
  Deleting this TalosCluster is refused: its status records the completed restores, which keeps a recreated TalosOperation from running again. To delete it anyway, annotate it with quorate.dev/allow-delete=true. (cluster-delete-wants-annotation)
messageExpression: |
  'Deleting TalosCluster %s is refused: its status records the completed restores, which keeps a recreated TalosOperation from running again. To delete it anyway, first run: kubectl annotate -n %s taloscluster/%s quorate.dev/allow-delete=true (cluster-delete-wants-annotation)'.format([
    oldSelf.metadata.name, request.namespace, oldSelf.metadata.name])
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [vap]
binds: everyone
