id: endpoints-one-scheme
doc: The endpoints of an ExternalEtcdBackup all use http, or all use https.
resource: externaletcdbackups
path: spec
expression: |
  self.endpoints.all(e, e.startsWith('https:')) || self.endpoints.all(e, e.startsWith('http:'))
message: >-
  Mixing http and https in spec.endpoints is refused: Quorate connects either to all members with TLS, or to none. Use the same scheme in every URL. (endpoints-one-scheme)
reason: FieldValueInvalid
fieldPath: .endpoints
layers: [crd, webhook, vap]
binds: everyone
