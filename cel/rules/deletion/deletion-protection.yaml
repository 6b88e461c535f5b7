id: deletion-protection
doc: An Etcd that has formed a cluster cannot be deleted unless spec.deletionProtection is false. With true, neither can any other Etcd.
resource: etcds
operations: [DELETE]
# The webhook is not asked about deletions of Etcds, so that they work while the manager is down.
# manifests/protection/namespaces.yaml refuses the deletion of the namespace in the same cases. A namespace that is Terminating anyway
# must be able to finish, so Kubernetes' namespace controller is exempt.
expression: |
  !oldSelf.spec.?deletionProtection.orValue(oldSelf.?status.?clusterID.hasValue())
  || has(oldSelf.metadata.deletionTimestamp)
  || request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']
message: >-
  Deleting this Etcd is refused: it is protected, because all its members would stop. To allow the deletion, set spec.deletionProtection to false first. (deletion-protection)
messageExpression: |
  'Deleting Etcd %s is refused: it is protected, because all its members would stop. To allow the deletion, first run: kubectl patch -n %s etcds.quorate.dev/%s --type=merge -p \'{"spec":{"deletionProtection":false}}\' (deletion-protection)'.format([
    oldSelf.metadata.name, request.namespace, oldSelf.metadata.name])
reason: FieldValueForbidden
fieldPath: .spec.deletionProtection
layers: [vap]
binds: all-but-controller
