rule: peer-service-spec
defaults:
  old: {spec: {clusterIP: None, type: ClusterIP, publishNotReadyAddresses: true, selector: {app: etcd}}}
  message: >-
    Changing the selector, the type or publishNotReadyAddresses of an Etcd's peer Service is refused: the members could no longer reach each other and would lose quorum. To expose etcd in another way, create a separate Service. (peer-service-spec)
cases:
- {name: another selector, patch: {spec: {selector: {app: other}}}, expect: deny}
- {name: only ready pods, patch: {spec: {publishNotReadyAddresses: null}}, expect: deny}
- {name: another type, patch: {spec: {type: ExternalName}}, expect: deny}
- {name: a port for metrics, patch: {spec: {ports: [{name: metrics, port: 2381}]}}, expect: allow}
- {name: the client Service, old: {spec: {clusterIP: 192.0.2.1}}, patch: {spec: {type: LoadBalancer}}, expect: allow}
- name: the client Service is made headless, which the API server refuses itself
  old: {spec: {clusterIP: 192.0.2.1}}
  patch: {spec: {clusterIP: None, type: NodePort}}
  expect: allow
