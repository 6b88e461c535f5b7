id: deletion-protection
doc: An Etcd with spec.deletionProtection cannot be deleted, except by deleting its namespace.
resource: etcds
operations: [DELETE]
# The webhook is not asked about deletions of Etcds, so that they work while the manager is down.
expression: |
  !oldSelf.spec.?deletionProtection.orValue(false)
  || request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']
message: >-
  Deleting this Etcd is refused: spec.deletionProtection is set. To delete it, set spec.deletionProtection to false first. (deletion-protection)
reason: FieldValueForbidden
fieldPath: .spec.deletionProtection
layers: [vap]
binds: all-but-controller
