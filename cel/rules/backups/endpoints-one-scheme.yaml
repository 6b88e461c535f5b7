id: endpoints-one-scheme
doc: The endpoints of an ExternalEtcdBackup all use http, or all use https.
resource: externaletcdbackups
path: spec
expression: |
  !has(self.endpoints) || self.endpoints.all(e, e.startsWith('https:')) || self.endpoints.all(e, e.startsWith('http:'))
# The API server also evaluates this rule for an endpoint without a scheme, which no case can have because it breaks the schema.
message: >-
  These spec.endpoints are refused: every URL needs a scheme, and all need the same one. Begin each with https://, as in https://192.0.2.10:2379, or each with http://. (endpoints-one-scheme)
reason: FieldValueInvalid
fieldPath: .endpoints
layers: [crd, webhook, vap]
binds: everyone
