id: store-encryption
doc: Server-side encryption in an EtcdBackup or an ExternalEtcdBackup is only for S3, and a KMS key excludes AES256.
resources: [etcdbackups, externaletcdbackups]
path: spec.objectStore
# Azure encrypts every blob, as its storage account is configured.
expression: |
  has(self.provider) && self.provider == 'Azure'
  ? !has(self.serverSideEncryption) && !has(self.kmsKeyID)
  : !has(self.serverSideEncryption) || self.serverSideEncryption != 'AES256' || !has(self.kmsKeyID)
message: >-
  This server-side encryption is refused: no snapshot could be stored. With spec.objectStore.kmsKeyID, set serverSideEncryption to aws:kms. For Azure, remove both fields, and configure the storage account. (store-encryption)
reason: FieldValueInvalid
fieldPath: .serverSideEncryption
layers: [crd, webhook, vap]
binds: everyone
