id: users-unique
doc: The names in spec.etcd.auth.users are unique, and so are the prefixes of each user.
resource: etcds
path: spec.etcd.auth
# The lists are atomic, because a policy cannot tell that a list with keys was only reordered.
expression: |
  !has(self.users) || self.users.all(u, self.users.exists_one(other, other.name == u.name)
    && u.keys.all(k, u.keys.exists_one(other, other.prefix == k.prefix)))
message: >-
  This list of users is refused: it has a name twice, or a user has a prefix twice. Merge the entries. (users-unique)
reason: FieldValueInvalid
fieldPath: .users
layers: [crd, webhook, vap]
binds: everyone
