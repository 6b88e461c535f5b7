id: backup-azure-endpoint
doc: An Azure object store in an EtcdBackup needs an endpoint.
resource: etcdbackups
path: spec.objectStore
expression: |
  !has(self.provider) || self.provider != 'Azure' || has(self.endpoint)
message: >-
  An Azure object store without an endpoint is refused: the endpoint selects the storage account. Set spec.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net. (backup-azure-endpoint)
reason: FieldValueRequired
fieldPath: .endpoint
layers: [crd, webhook, vap]
binds: everyone
