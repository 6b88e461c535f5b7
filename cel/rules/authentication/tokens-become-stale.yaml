id: tokens-become-stale
doc: Warns when a change makes the tokens of the users with passwords stale, and names those users.
resource: etcds
path: spec.etcd
action: warn
operations: [UPDATE]
variables:
- name: keepsAuthEnabled
  expression: '[self, oldSelf].all(e, has(e.auth) && !e.auth.?disabled.orValue(false))'
- name: users
  expression: self.auth.?users.orValue([])
- name: oldUsers
  expression: oldSelf.auth.?users.orValue([])
- name: hasPasswords
  expression: has(oldSelf.auth.rootPasswordSecretRef) || variables.oldUsers.exists(u, u.login == 'Password')
- name: keepsUsers
  expression: |
    self.auth.?rootPasswordSecretRef == oldSelf.auth.?rootPasswordSecretRef
    && variables.users.all(u, u in variables.oldUsers) && variables.oldUsers.all(u, u in variables.users)
# A change from clientTLS to Quorate's certificates renames the users with certificates.
- name: renamesUsers
  expression: has(oldSelf.clientTLS) && !has(self.clientTLS) && variables.users.exists(u, u.login != 'Password')
# etcd has one revision for all users and roles, so a change of any user makes every token stale.
expression: |
  !variables.keepsAuthEnabled || !variables.hasPasswords || variables.keepsUsers && !variables.renamesUsers
message: >-
  This change makes the tokens of all users with a password stale.
  Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)
messageExpression: |
  'This change makes the tokens of these users stale: '
  + (variables.oldUsers.filter(u, u.login == 'Password').map(u, u.name)
    + (has(oldSelf.auth.rootPasswordSecretRef) ? ['root'] : [])).join(', ')
  + '. Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)'
reason: FieldValueInvalid
fieldPath: .auth
layers: [webhook]
binds: everyone
