rule: version-matches-image
defaults:
  old:
    spec: {replicas: 1, etcd: {version: 3.6.14, image: 'registry.example.com/etcd:v3.6.14'}}
    status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.14}]}
  message: 'Version 3.6.16 is refused: spec.etcd.image takes precedence and contains etcd 3.6.14. Set spec.etcd.version to 3.6.14, or remove it. To run a different version, change the image. (version-matches-image)'
cases:
- name: another version beside the image that runs
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: deny
- name: another version beside an image that tells none
  old: {spec: {etcd: {image: 'registry.example.com/etcd@sha256:aaaa'}}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: deny
- name: another image beside the version that stays
  patch: {spec: {etcd: {image: 'registry.example.com/etcd:v3.6.16'}}}
  expect: deny
  message: 'Version 3.6.14 is refused: spec.etcd.image takes precedence and contains etcd 3.6.16. Set spec.etcd.version to 3.6.16, or remove it. To run a different version, change the image. (version-matches-image)'
- name: an image that disagrees where there was no spec.etcd
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {version: 3.6.16, image: 'registry.example.com/etcd:3.6.14-0'}}}
  expect: deny
- name: both go up
  patch: {spec: {etcd: {version: 3.6.16, image: 'registry.example.com/etcd:v3.6.16'}}}
  expect: allow
- name: another image that tells no release
  patch: {spec: {etcd: {version: 3.6.16, image: 'registry.example.com/etcd@sha256:bbbb'}}}
  expect: allow
- name: the version is corrected to what a member has begun to run
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.14}, {name: main-1, id: a2, role: voter, started: true, leader: false, healthy: true, version: 3.6.16}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: another image and no version
  old: {spec: {etcd: {version: null}}}
  patch: {spec: {etcd: {image: 'registry.example.com/etcd:v3.6.16'}}}
  expect: allow
- name: another version and no image
  old: {spec: {etcd: {image: null}}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: spec.etcd unset
  patch: {spec: {etcd: null}}
  expect: allow
- name: what is stored stays editable
  old: {spec: {etcd: {version: 3.6.11}}}
  patch: {spec: {replicas: 3}}
  expect: allow
- name: another version while no member has told its own
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: another version before anything has run
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: members sent along help nobody
  raw: true
  patch: {spec: {etcd: {version: 3.6.16}}, status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.16}]}}
  expect: deny
- name: an emptied status sent along helps nobody
  raw: true
  patch: {spec: {etcd: {version: 3.6.16}}, status: null}
  expect: deny
- name: another version before a member is listed
  old: {status: {members: null, clusterVersion: 3.6.0}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
- name: another version while one member has not told its own
  old: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.14}, {name: main-1, id: a2, role: voter, started: true, leader: false, healthy: false}]}}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: deny
- name: the version that runs, with a leading v
  patch: {spec: {etcd: {version: v3.6.14}}}
  expect: allow
- name: a version with a leading v beside a new image
  patch: {spec: {etcd: {version: v3.6.16, image: 'registry.example.com/etcd:v3.6.16'}}}
  expect: allow
