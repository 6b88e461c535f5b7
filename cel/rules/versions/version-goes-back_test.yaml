rule: version-goes-back
defaults:
  old:
    spec: {replicas: 3, etcd: {version: 3.7.3}}
    status: {clusterVersion: 3.7.0}
  message: 'Downgrading to etcd 3.5.35 is refused: the cluster version is 3.7, and etcd can be downgraded by only one minor version at a time. Downgrade to 3.6 first. (version-goes-back)'
cases:
- name: two minors back
  patch: {spec: {etcd: {version: 3.5.35}}}
  expect: deny
- name: two minors back by an image
  patch: {spec: {etcd: {version: null, image: 'registry.example.com:5000/etcd:v3.5.35'}}}
  expect: deny
- name: two minors back by another image
  old: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.7.3'}}}
  patch: {spec: {etcd: {image: 'registry.example.com/etcd:3.5.35-0'}}}
  expect: deny
- name: two minors back where there was no spec.etcd
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {version: 3.5.35}}}
  expect: deny
- name: one minor back
  old: {status: {clusterVersion: 3.6.0}}
  patch: {spec: {etcd: {version: 3.5.35}}}
  expect: allow
- name: a patch back
  patch: {spec: {etcd: {version: 3.7.2}}}
  expect: allow
- name: the version unset
  patch: {spec: {etcd: {version: null}}}
  expect: allow
- name: an image whose tag tells no release
  patch: {spec: {etcd: {version: null, image: 'registry.example.com/etcd@sha256:5b1d1c2e'}}}
  expect: allow
- name: what is stored stays editable
  old: {spec: {etcd: {version: 3.5.35}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: a stored image stays editable
  old: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.5.35'}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: no cluster version is known yet
  old: {status: {clusterVersion: null}}
  patch: {spec: {etcd: {version: 3.5.35}}}
  expect: allow
- name: nothing has run yet
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  patch: {spec: {etcd: {version: 3.5.35}}}
  expect: allow
- name: a status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.5.35}}, status: {clusterVersion: 3.6.0}}
  expect: deny
- name: an emptied status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.5.35}}, status: null}
  expect: deny
- name: a cluster version taken away along with it helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.5.35}}, status: {clusterVersion: null}}
  expect: deny
- name: a version with a leading v
  patch: {spec: {etcd: {version: v3.5.35}}}
  expect: deny
