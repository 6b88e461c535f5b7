id: restore-from-azure-endpoint
doc: An Azure object store in restoreFrom needs an endpoint.
resource: etcds
path: spec.etcd.restoreFrom.objectStore
expression: |
  !has(self.provider) || self.provider != 'Azure' || has(self.endpoint)
message: >-
  An Azure object store without an endpoint is refused: the endpoint selects the storage account. Set spec.etcd.restoreFrom.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net. (restore-from-azure-endpoint)
reason: FieldValueRequired
fieldPath: .endpoint
layers: [crd, webhook, vap]
binds: everyone
