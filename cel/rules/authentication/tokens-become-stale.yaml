id: tokens-become-stale
doc: Warns when a change makes the tokens of the users with passwords stale, and names those users.
resource: etcds
path: spec.etcd
action: warn
operations: [UPDATE]
# etcd has one revision for all users and roles. A change from clientTLS to Quorate's certificates renames the users with certificates.
expression: |
  [self, oldSelf].exists(e, !has(e.auth) || e.auth.?disabled.orValue(false))
  || !has(oldSelf.auth.rootPasswordSecretRef) && !oldSelf.auth.?users.orValue([]).exists(u, u.login == 'Password')
  || self.auth.?rootPasswordSecretRef == oldSelf.auth.?rootPasswordSecretRef
    && self.auth.?users.orValue([]).all(u, u in oldSelf.auth.?users.orValue([])
      && (u.login == 'Password' || !has(oldSelf.clientTLS) || has(self.clientTLS)))
    && oldSelf.auth.?users.orValue([]).all(u, u in self.auth.?users.orValue([]))
message: >-
  This change makes the tokens of all users with a password stale.
  Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)
messageExpression: |
  'This change makes the tokens of these users stale: '
  + (oldSelf.auth.?users.orValue([]).filter(u, u.login == 'Password').map(u, u.name)
    + (has(oldSelf.auth.rootPasswordSecretRef) ? ['root'] : [])).join(', ')
  + '. Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)'
reason: FieldValueInvalid
fieldPath: .auth
layers: [webhook]
binds: everyone
