id: talos-backup-azure-endpoint
doc: An Azure object store in a TalosEtcdBackup needs an endpoint.
resource: talosetcdbackups
path: spec.objectStore
expression: |
  !has(self.provider) || self.provider != 'Azure' || has(self.endpoint)
message: >-
  An Azure object store without an endpoint is refused: the endpoint selects the storage account. Set spec.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net. (talos-backup-azure-endpoint)
reason: FieldValueRequired
fieldPath: .endpoint
layers: [crd, webhook, vap]
binds: everyone
