rule: statefulset-kept
defaults:
  operation: DELETE
  old: {spec: {replicas: 3}}
  messageContains: To uninstall etcd, delete the ExternalEtcd first.
cases:
- {name: with its pods, expect: deny}
- {name: in the foreground, options: {propagationPolicy: Foreground}, expect: deny}
- {name: without its pods, options: {propagationPolicy: Orphan}, expect: allow}
- {name: one replica, old: {spec: {replicas: 1}}, expect: deny}
- {name: no replicas, old: {spec: {replicas: 0}}, expect: allow}
- {name: with its PVCs, old: {spec: {replicas: 0, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}}, expect: deny}
