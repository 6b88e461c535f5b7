rule: backup-azure-endpoint
defaults:
  operation: CREATE
  new: {spec: {etcdRef: {name: orders}, schedule: '@hourly', identityRef: {name: key}, objectStore: {bucket: backups}}}
  message: >-
    An Azure object store without an endpoint is refused: the endpoint selects the storage account. Set spec.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net. (backup-azure-endpoint)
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
- name: an ExternalEtcdBackup
  resource: externaletcdbackups
  new: {spec: {etcdRef: null, endpoints: ['https://192.0.2.10:2379']}}
  patch: {spec: {objectStore: {provider: Azure}}}
  expect: deny
