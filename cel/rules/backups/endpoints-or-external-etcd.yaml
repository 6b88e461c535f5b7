id: endpoints-or-external-etcd
doc: An ExternalEtcdBackup sets either spec.endpoints or spec.externalEtcdRef.
resource: externaletcdbackups
path: spec
expression: |
  has(self.endpoints) != has(self.externalEtcdRef)
message: >-
  This backup is refused: it must say in one way which cluster to back up. Set either spec.endpoints or spec.externalEtcdRef.
  (endpoints-or-external-etcd)
reason: FieldValueInvalid
fieldPath: .endpoints
layers: [crd, webhook, vap]
binds: everyone
