rule: version-below-floor
defaults:
  old:
    spec: {replicas: 3, etcd: {version: 3.5.25}}
    status:
      clusterVersion: 3.5.0
      members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.5.25}, {name: main-1, id: a2, role: voter, started: true, leader: false, healthy: true, version: 3.5.35}]
  message: 'Upgrading to etcd 3.6.16 is refused: a member runs 3.5.25, and upgrading from that version is not safe. Upgrade to 3.5.26 or a later 3.5 first, and continue once condition Ready is True. (version-below-floor)'
cases:
- name: to 3.6 from a patch that is too old
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: deny
- name: to 3.6 from the oldest patch
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.5.4}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: deny
  message: 'Upgrading to etcd 3.6.16 is refused: a member runs 3.5.4, and upgrading from that version is not safe. Upgrade to 3.5.26 or a later 3.5 first, and continue once condition Ready is True. (version-below-floor)'
- name: to 3.6 by an image
  patch: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.6.16'}}}
  expect: deny
- name: to 3.6 by another image
  old: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.5.25'}}}
  patch: {spec: {etcd: {image: 'registry.example.com/etcd:v3.6.16'}}}
  expect: deny
- name: to 3.6 where there was no spec.etcd
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: deny
- name: to 3.7 from a patch that is too old
  old: {spec: {etcd: {version: 3.6.10}}, status: {clusterVersion: 3.6.0, members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.10}]}}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: deny
  message: 'Upgrading to etcd 3.7.3 is refused: a member runs 3.6.10, and upgrading from that version is not safe. Upgrade to 3.6.11 or a later 3.6 first, and continue once condition Ready is True. (version-below-floor)'
- name: to 3.6 from the first patch that will do
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.5.26}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: to 3.7 from the first patch that will do
  old: {spec: {etcd: {version: 3.6.11}}, status: {clusterVersion: 3.6.0, members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.11}]}}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: allow
- name: a patch up from one that is too old for more
  patch: {spec: {etcd: {version: 3.5.35}}}
  expect: allow
- name: a patch up on 3.6 from one that is too old for more
  old: {spec: {etcd: {version: 3.6.10}}, status: {clusterVersion: 3.6.0, members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.10}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: an image whose tag tells no release
  patch: {spec: {etcd: {version: null, image: 'registry.example.com/etcd@sha256:5b1d1c2e'}}}
  expect: allow
- name: what is stored stays editable
  old: {spec: {etcd: {version: 3.6.16}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: a stored image stays editable
  old: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.6.16'}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: no release is known of the members
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: no members are known
  old: {status: {members: null}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: nothing has run yet
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: members sent along help nobody
  raw: true
  patch: {spec: {etcd: {version: 3.6.16}}, status: {members: []}}
  expect: deny
- name: an emptied status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.6.16}}, status: null}
  expect: deny
- name: members taken away along with it help nobody
  raw: true
  patch: {spec: {etcd: {version: 3.6.16}}, status: {members: null}}
  expect: deny
- name: the version unset
  patch: {spec: {etcd: {version: null}}}
  expect: allow
- name: to 3.7 by an image
  old: {spec: {etcd: {version: 3.6.10}}, status: {clusterVersion: 3.6.0, members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.10}]}}
  patch: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:3.7.3-0'}}}
  expect: deny
  message: 'Upgrading to etcd 3.7.3 is refused: a member runs 3.6.10, and upgrading from that version is not safe. Upgrade to 3.6.11 or a later 3.6 first, and continue once condition Ready is True. (version-below-floor)'
- name: a version with a leading v
  patch: {spec: {etcd: {version: v3.6.16}}}
  expect: deny
