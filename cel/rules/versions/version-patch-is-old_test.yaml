rule: version-patch-is-old
x-member: &member {name: main-0, id: a1, role: voter, started: true, leader: false, healthy: true}
defaults:
  old:
    spec: {replicas: 3, etcd: {version: 3.5.31}}
    status: {members: [{<<: *member, version: 3.5.35}, {<<: *member, name: main-1, id: a2, version: 3.5.31}]}
  patch: {spec: {etcd: {version: 3.6.16}}}
  expect: allow
  warnings: ["spec.etcd.version: a member runs 3.5.31; etcd's upgrade guide recommends 3.5.32 or later before 3.6 (version-patch-is-old)"]
cases:
- {name: to 3.6 below the guide's patch}
- {name: to 3.6 by an image, old: {spec: {etcd: {version: null}}}, patch: {spec: {etcd: {version: null, image: 'etcd:v3.6.16'}}}}
- name: the oldest member is named
  old: {status: {members: [{<<: *member, version: 3.5.31}, {<<: *member, name: main-1, id: a2, version: 3.5.27}]}}
  warnings: ["spec.etcd.version: a member runs 3.5.27; etcd's upgrade guide recommends 3.5.32 or later before 3.6 (version-patch-is-old)"]
- {name: to 3.6 from the guide's patch, old: {status: {members: [{<<: *member, version: 3.5.32}]}}, warnings: []}
- {name: a patch up, patch: {spec: {etcd: {version: 3.5.35}}}, warnings: []}
- {name: on the way to 3.6, old: {spec: {etcd: {version: 3.6.16}}}, patch: {spec: {replicas: 5}}, warnings: []}
- {name: nothing known of the members, old: {status: {members: [*member]}}, warnings: []}
- {name: no status, old: {status: null}, warnings: []}
- {name: created, operation: CREATE, fires: false, warnings: []}
- {name: a version that cannot be read, old: {status: {members: [{<<: *member, version: unknown}]}}, warnings: []}
- {name: a status sent along changes nothing, raw: true, patch: {status: {members: [{<<: *member, version: 3.5.32}]}}}
