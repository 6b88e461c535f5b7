rule: open-etcd-exposed
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    This change of spec.service or spec.networkPolicy is refused: the Etcd is open, so more callers could read and overwrite every key.
    First set spec.etcd.tls to {}, and wait until the Etcd is Ready. To accept an open Etcd, set spec.etcd.insecure to true.
    (open-etcd-exposed)
cases:
- name: a load balancer
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {service: {type: LoadBalancer}}}
  expect: deny
- name: a node port
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {service: {type: NodePort}}}
  expect: deny
- name: an Etcd of an earlier release
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {service: {type: LoadBalancer}}}
  expect: deny
- name: insecure is removed at the same time
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {insecure: null}, service: {type: LoadBalancer}}}
  expect: deny
- name: on purpose
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {insecure: true}, service: {type: LoadBalancer}}}
  expect: allow
- name: a closed Etcd
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {service: {type: LoadBalancer}}}
  expect: allow
- name: closed at the same time
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {}}, service: {type: LoadBalancer}}}
  expect: deny
- name: another change
  old:
    spec: {service: {type: LoadBalancer}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: the load balancer is removed
  old:
    spec: {service: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24]}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {service: null}}
  expect: allow
- name: the source ranges are removed
  old:
    spec: {service: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24]}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {service: {loadBalancerSourceRanges: null}}}
  expect: deny
- name: the source ranges stay
  old:
    spec: {service: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24]}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: the NetworkPolicy is removed
  old:
    spec: {networkPolicy: {}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {networkPolicy: null}}
  expect: deny
- name: the NetworkPolicy stays
  old:
    spec: {networkPolicy: {}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: the NetworkPolicy of an open peer port is removed
  old:
    spec: {networkPolicy: {}, etcd: {tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {networkPolicy: null}}
  expect: deny
- name: the NetworkPolicy of an open client port is removed
  old:
    spec: {networkPolicy: {}, etcd: {tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {networkPolicy: null}}
  expect: deny
- name: the NetworkPolicy of a closed Etcd is removed
  old:
    spec: {networkPolicy: {}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {networkPolicy: null}}
  expect: allow
- name: the NetworkPolicy is removed as the Etcd is closed
  old:
    spec: {networkPolicy: {}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {networkPolicy: null, etcd: {tls: {}}}}
  expect: deny
- name: the NetworkPolicy is removed while the members switch
  old:
    spec: {networkPolicy: {}, etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Switching}
  patch: {spec: {networkPolicy: null}}
  expect: deny
- name: the NetworkPolicy of an earlier release's closed Etcd is removed
  old:
    spec: {networkPolicy: {}, etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {networkPolicy: null}}
  expect: allow
- name: the NetworkPolicy is removed as an earlier release's peer port is closed
  old:
    spec: {networkPolicy: {}, etcd: {tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {networkPolicy: null, etcd: {tls: {peers: true}}}}
  expect: deny
- name: a status sent along closes no peer port
  raw: true
  old:
    spec: {networkPolicy: {}, etcd: {tls: {}, clientPort: 2379, peerPort: 2380}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Switching}
  patch: {spec: {networkPolicy: null}, status: {peerTLS: Enabled}}
  expect: deny
