id: user-not-root
doc: A user in spec.etcd.auth.users cannot be named root.
resource: etcds
path: spec.etcd.auth
expression: |
  !has(self.users) || self.users.all(u, u.name != 'root')
message: >-
  A user named root is refused: Quorate manages root through rootPasswordSecretRef. Choose another name. (user-not-root)
reason: FieldValueInvalid
fieldPath: .users
layers: [crd, webhook, vap]
binds: everyone
