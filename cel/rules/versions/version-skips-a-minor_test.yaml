rule: version-skips-a-minor
defaults:
  old:
    spec: {replicas: 3, etcd: {version: 3.5.35}}
    status:
      clusterVersion: 3.5.0
      members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.5.35}]
  message: 'Upgrading from etcd 3.5 to 3.7.3 is refused: etcd can be upgraded by only one minor version at a time. Upgrade to 3.6.11 or a later 3.6 first, and continue once condition Ready is True and status.clusterVersion is up to date. (version-skips-a-minor)'
cases:
- name: two minors up
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: deny
- name: two minors up from a patch that is too old for the next one
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.5.25}]}}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: deny
  message: 'Upgrading from etcd 3.5 to 3.7.3 is refused: etcd can be upgraded by only one minor version at a time. Upgrade to 3.5.26 or a later 3.5 first, and continue once condition Ready is True and status.clusterVersion is up to date. (version-skips-a-minor)'
- name: two minors up in a hurry, while the cluster is on its way to the first
  old: {spec: {etcd: {version: 3.6.16}}}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: deny
- name: two minors up by an image
  patch: {spec: {etcd: {version: null, image: 'registry.example.com:5000/etcd:v3.7.3'}}}
  expect: deny
- name: two minors up by an image whose tag has no v, and more behind the release
  patch: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:3.7.3-0@sha256:5b1d1c2e'}}}
  expect: deny
- name: two minors up by another image, the old one with a tag
  old: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.5.35'}}}
  patch: {spec: {etcd: {image: 'registry.example.com/etcd:v3.7.3'}}}
  expect: deny
- name: two minors up by the version of an image that tells none
  old: {spec: {etcd: {image: 'registry.example.com/etcd@sha256:aaaa'}}}
  patch: {spec: {etcd: {version: 3.7.3, image: 'registry.example.com/etcd@sha256:bbbb'}}}
  expect: deny
- name: two minors up where there was no spec.etcd
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: deny
- name: two minors up from a release that is newer than all that is known here
  old: {status: {clusterVersion: 3.10.0, members: null}}
  patch: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.12.1'}}}
  expect: deny
  message: 'Upgrading from etcd 3.10 to 3.12.1 is refused: etcd can be upgraded by only one minor version at a time. Upgrade to 3.11.0 or later first, and continue once condition Ready is True and status.clusterVersion is up to date. (version-skips-a-minor)'
- name: one minor up
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: a patch up
  patch: {spec: {etcd: {version: 3.5.36}}}
  expect: allow
- name: an image whose tag tells no release, from a host with numbers
  patch: {spec: {etcd: {version: null, image: '10.3.9.1:5000/etcd:latest'}}}
  expect: allow
- name: the version unset
  patch: {spec: {etcd: {version: null}}}
  expect: allow
- name: what is stored stays editable
  old: {spec: {etcd: {version: 3.7.3}}}
  patch: {metadata: {labels: {team: storage}}, spec: {replicas: 5, etcd: {quotaBackendBytes: 2147483648}}}
  expect: allow
- name: a stored image stays editable
  old: {spec: {etcd: {version: null, image: 'registry.example.com/etcd:v3.7.3'}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: no cluster version is known yet
  old: {status: {clusterVersion: null}}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: allow
- name: nothing has run yet
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: allow
- name: a status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.7.3}}, status: {clusterVersion: 3.6.0}}
  expect: deny
- name: an emptied status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.7.3}}, status: null}
  expect: deny
- name: a cluster version taken away along with it helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.7.3}}, status: {clusterVersion: null}}
  expect: deny
- name: a version with a leading v
  patch: {spec: {etcd: {version: v3.7.3}}}
  expect: deny
