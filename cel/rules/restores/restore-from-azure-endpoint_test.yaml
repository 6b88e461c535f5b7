rule: restore-from-azure-endpoint
defaults:
  operation: CREATE
  new: {spec: {replicas: 3, etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}, snapshot: etcd-20260131T020000Z.snapshot.age}}}}
  message: >-
    An Azure object store without an endpoint is refused: the endpoint selects the storage account. Set spec.etcd.restoreFrom.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net. (restore-from-azure-endpoint)
cases:
- name: no provider and no endpoint
  expect: allow
- name: S3 without an endpoint
  patch: {spec: {etcd: {restoreFrom: {objectStore: {provider: S3}}}}}
  expect: allow
- name: Azure without an endpoint
  patch: {spec: {etcd: {restoreFrom: {objectStore: {provider: Azure}}}}}
  expect: deny
- name: Azure with an endpoint
  patch: {spec: {etcd: {restoreFrom: {objectStore: {provider: Azure, endpoint: 'https://account.example.com'}}}}}
  expect: allow
