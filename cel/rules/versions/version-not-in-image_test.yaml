rule: version-not-in-image
defaults:
  old: {spec: {replicas: 3}}
  expect: allow
  warnings:
  - 'spec.etcd.version: the image tag has no etcd version; set this field so that unsafe upgrades can be refused (version-not-in-image)'
cases:
- {name: created with an image that names no version, operation: CREATE, patch: {spec: {etcd: {image: 'etcd:latest'}}}}
- {name: created with an image and its version, operation: CREATE, patch: {spec: {etcd: {image: 'etcd:latest', version: 3.6.16}}}, warnings: []}
- {name: created with a version, operation: CREATE, patch: {spec: {etcd: {version: 3.6.16}}}, warnings: []}
- {name: a tag with a version, patch: {spec: {etcd: {image: 'registry.example.com:5000/etcd:v3.6.16-arm64'}}}, warnings: []}
- {name: a tag with a date, patch: {spec: {etcd: {image: 'etcd:2030.1.2'}}}}
- {name: a development build, patch: {spec: {etcd: {image: 'etcd:v0.0.0-main'}}}}
- {name: the version is removed, old: {spec: {etcd: {image: 'etcd:latest', version: 3.6.16}}}, patch: {spec: {etcd: {version: null}}}}
- {name: the image is removed, old: {spec: {etcd: {image: 'etcd:latest'}}}, patch: {spec: {etcd: {image: null}}}, warnings: []}
- {name: unchanged, old: {spec: {etcd: {image: 'etcd:latest'}}}, patch: {spec: {replicas: 5}}, warnings: []}
