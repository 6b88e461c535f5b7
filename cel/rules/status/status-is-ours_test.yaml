rule: status-is-ours
# covers: A-6
defaults:
  subresource: status
  message: >-
    Writing the status is refused: admission, repairs and restores rely on it, so only the controller can write it.
    Change the spec instead, and the controller will update the status. (status-is-ours)
cases:
- name: a condition lifted
  old: &scaling
    spec: {replicas: 3}
    status:
      replicas: 3
      conditions:
      - {type: Ready, status: 'True', reason: Quorate}
      - {type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}
  patch: {status: {conditions: [{type: Ready, status: 'True', reason: Quorate}]}}
  expect: deny
- {name: the whole status taken away, old: *scaling, patch: {status: null}, expect: deny}
- {name: a first status, old: {spec: {replicas: 3}}, patch: {status: {replicas: 3}}, expect: deny}
- {name: authentication forged, old: *scaling, patch: {status: {authenticationEnabled: true}}, expect: deny}
- {name: nothing changed, old: *scaling, patch: {status: {replicas: 3}}, expect: allow}
- {name: by the controller, controller: true, old: *scaling, patch: {status: {clusterID: cdf818194e3a8c32}}, fires: false, expect: allow}
- name: a namesake of the controller is a stranger
  user: {name: 'system:serviceaccount:default:quorate-controller', groups: ['system:serviceaccounts']}
  old: *scaling
  patch: {status: {clusterID: cdf818194e3a8c32}}
  expect: deny
- {name: an EtcdBackup, resource: etcdbackups, old: {status: {observedGeneration: 1}}, patch: {status: null}, expect: deny}
- {name: an ExternalEtcdBackup, resource: externaletcdbackups, old: {status: {observedGeneration: 1}}, patch: {status: null}, expect: deny}
- {name: a TalosEtcdBackup, resource: talosetcdbackups, old: {status: {observedGeneration: 1}}, patch: {status: null}, expect: deny}
- {name: an ExternalEtcd, resource: externaletcds, old: {status: {observedGeneration: 1}}, patch: {status: null}, expect: deny}
