rule: peer-address-immutable
defaults:
  old:
    spec: {replicas: 3, etcd: {peerPort: 12380}}
    status: {clusterID: cdf818194e3a8c32}
  message: >-
    Changing peerPort is refused: it is part of the peer URL under which each member is registered. Instead, create a new Etcd with the new
    port that joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)
cases:
- name: another port
  patch: {spec: {etcd: {peerPort: 12381}}}
  expect: deny
- name: the port left out, which is 2380
  patch: {spec: {etcd: {peerPort: null}}}
  expect: deny
- name: a port where there was none
  old: {spec: {etcd: {peerPort: null}}}
  patch: {spec: {etcd: {peerPort: 12380}}}
  expect: deny
- name: a port where there was no spec.etcd
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {peerPort: 12380}}}
  expect: deny
- name: spec.etcd unset, and the port with it
  patch: {spec: {etcd: null}}
  expect: deny
- name: a status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {peerPort: 12381}}, status: null}
  expect: deny
- name: an emptied status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {peerPort: 12381}}, status: {clusterID: null, replicas: 3}}
  expect: deny
- name: the client port
  patch: {spec: {etcd: {clientPort: 12379}}}
  expect: allow
- name: the usual port spelled out
  old: {spec: {etcd: {peerPort: null}}}
  patch: {spec: {etcd: {peerPort: 2380}}}
  expect: allow
- name: the usual port left out
  old: {spec: {etcd: {peerPort: 2380}}}
  patch: {spec: {etcd: {peerPort: null}}}
  expect: allow
- name: spec.etcd unset that had the usual address
  old: {spec: {etcd: {peerPort: 2380}}}
  patch: {spec: {etcd: null}}
  expect: allow
- name: spec.etcd set with the usual address
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {peerPort: 2380, version: 3.6.14}}}
  expect: allow
- name: kubectl scale
  subresource: scale
  patch: {spec: {replicas: 5}}
  expect: allow
- name: before the cluster has formed
  old: {status: {clusterID: null, replicas: 3}}
  patch: {spec: {etcd: {peerPort: 12381}}}
  expect: allow
- name: a cluster sent along forbids nothing
  raw: true
  old: {status: {clusterID: null, replicas: 3}}
  patch: {spec: {etcd: {peerPort: 12381}}, status: {clusterID: cdf818194e3a8c32}}
  expect: allow
- name: on an Etcd without status
  old: {status: null}
  patch: {spec: {etcd: {peerPort: 12381}}}
  expect: allow
- name: a cluster sent along on an Etcd without status forbids nothing
  raw: true
  old: {status: null}
  patch: {spec: {etcd: {peerPort: 12381}}, status: {clusterID: cdf818194e3a8c32}}
  expect: allow
