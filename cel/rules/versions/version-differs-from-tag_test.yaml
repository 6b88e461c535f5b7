rule: version-differs-from-tag
defaults:
  old:
    spec: {replicas: 1, etcd: {image: 'etcd:v3.6.16'}}
    status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.14}]}
  expect: allow
  warnings: []
cases:
- name: the version that a member reports
  patch: {spec: {etcd: {version: 3.6.14}}}
  warnings: ['spec.etcd.version: spec.etcd.image takes precedence, and its tag is for version 3.6.16 (version-differs-from-tag)']
- name: created with a tag that has a numbering of its own
  operation: CREATE
  patch: {spec: {etcd: {version: 3.6.14, image: 'etcd:1.2.0'}}}
  warnings: ['spec.etcd.version: spec.etcd.image takes precedence, and its tag is for version 1.2.0 (version-differs-from-tag)']
- name: created with an image and another version
  operation: CREATE
  patch: {spec: {etcd: {version: 3.6.14}}}
  warnings: ['spec.etcd.version: spec.etcd.image takes precedence, and its tag is for version 3.6.16 (version-differs-from-tag)']
- {name: the version of the tag, patch: {spec: {etcd: {version: v3.6.14, image: 'etcd:3.6.14'}}}}
- {name: no version, patch: {spec: {etcd: {image: 'etcd:v3.6.17'}}}}
- {name: a tag without a version, patch: {spec: {etcd: {version: 3.6.14, image: 'etcd:latest'}}}}
- {name: unchanged, old: {spec: {etcd: {version: 3.6.14}}}, patch: {spec: {replicas: 3}}}
- {name: only the v is dropped, old: {spec: {etcd: {version: v3.6.14}}}, patch: {spec: {etcd: {version: 3.6.14}}}}
