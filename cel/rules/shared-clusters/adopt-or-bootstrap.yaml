id: adopt-or-bootstrap
doc: An Etcd cannot both adopt existing PVCs and join an existing cluster.
resource: etcds
path: spec
expression: |
  !(has(self.storage) && has(self.storage.adoptClusterID)
    && has(self.etcd) && has(self.etcd.bootstrapWithExistingCluster))
message: >-
  Setting both storage.adoptClusterID and bootstrapWithExistingCluster is refused: the members can either resume the cluster stored on their PVCs or join an existing cluster. Remove one of the two fields. (adopt-or-bootstrap)
reason: FieldValueForbidden
fieldPath: .storage
layers: [crd, webhook, vap]
binds: everyone
