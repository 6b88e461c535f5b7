rule: store-encryption-talos
defaults:
  old: {spec: {clusterRef: {name: quay}, schedule: '@hourly', objectStore: {bucket: backups}}}
  message: >-
    This server-side encryption is refused: no snapshot could be stored. With spec.objectStore.kmsKeyID, set serverSideEncryption to aws:kms. For Azure, remove both fields, and configure the storage account. (store-encryption-talos)
cases:
- name: the store's key
  patch: {spec: {objectStore: {provider: S3, serverSideEncryption: AES256}}}
  expect: allow
- name: a KMS key
  patch: {spec: {objectStore: {serverSideEncryption: 'aws:kms', kmsKeyID: alias/backups}}}
  expect: allow
- name: a KMS key alone
  patch: {spec: {objectStore: {kmsKeyID: alias/backups}}}
  expect: allow
- name: a KMS key with AES256
  patch: {spec: {objectStore: {serverSideEncryption: AES256, kmsKeyID: alias/backups}}}
  expect: deny
- name: Azure
  patch: {spec: {objectStore: {provider: Azure, endpoint: 'https://account.example.com'}}}
  expect: allow
- name: Azure with AES256
  patch: {spec: {objectStore: {provider: Azure, endpoint: 'https://account.example.com', serverSideEncryption: AES256}}}
  expect: deny
- name: Azure with a KMS key
  patch: {spec: {objectStore: {provider: Azure, endpoint: 'https://account.example.com', kmsKeyID: alias/backups}}}
  expect: deny
