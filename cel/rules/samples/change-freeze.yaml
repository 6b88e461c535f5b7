apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata:
  name: change-freeze
spec:
  doc: During a change freeze, only the group on-call can change or delete an Etcd.
  resource: etcds
  operations: [UPDATE, DELETE]
  action: Deny
  # Backups, restores and repairs are not affected. The deletion of a namespace waits for the end of the freeze.
  expression: |
    now < timestamp('2030-12-20T00:00:00Z') || now >= timestamp('2031-01-06T00:00:00Z')
    || request.operation == 'UPDATE' && self.spec == oldSelf.spec
    || 'on-call' in request.userInfo.groups
  message: Changes to Etcds are frozen from 20 December to 5 January. Ask the on-call team.
