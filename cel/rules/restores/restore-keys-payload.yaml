id: restore-keys-payload
doc: An EtcdOperation must set spec.restoreKeys if its kind is restore-keys, and must not set it otherwise.
resource: etcdoperations
path: spec
expression: |
  (self.kind == 'restore-keys') == has(self.restoreKeys)
message: >-
  This operation is refused: spec.restoreKeys is required for kind restore-keys and not allowed for other kinds. Add or remove spec.restoreKeys to match spec.kind. (restore-keys-payload)
reason: FieldValueInvalid
fieldPath: .restoreKeys
layers: [crd, webhook, vap]
binds: everyone
