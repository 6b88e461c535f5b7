rule: talos-backup-azure-endpoint
defaults:
  operation: CREATE
  new: {spec: {clusterRef: {name: prod}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    An Azure object store without an endpoint is refused: the endpoint selects the storage account. Set spec.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net. (talos-backup-azure-endpoint)
cases:
- name: no provider and no endpoint
  expect: allow
- name: S3 without an endpoint
  patch: {spec: {objectStore: {provider: S3}}}
  expect: allow
- name: Azure without an endpoint
  patch: {spec: {objectStore: {provider: Azure}}}
  expect: deny
- name: Azure with an endpoint
  patch: {spec: {objectStore: {provider: Azure, endpoint: 'https://account.example.com'}}}
  expect: allow
