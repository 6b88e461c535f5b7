policy: replica-limit
defaults:
  namespaceLabels: {environment: test}
  new: {spec: {replicas: 4}}
  message: At most 3 replicas are allowed.
cases:
- {name: above the limit, expect: deny}
- {name: at the limit, new: {spec: {replicas: 3}}, expect: allow}
- {name: below the limit, new: {spec: {replicas: 2}}, expect: allow}
- {name: kubectl scale, subresource: scale, old: {spec: {replicas: 1}}, expect: deny}
- {name: a higher limit, params: [{data: {limit: "4"}}], expect: allow}
- name: no parameter
  params: []
  expect: error
  message: "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction"
- name: the default of replicas is not filled in
  new: {spec: {replicas: null}}
  expect: error
  message: "no such key: replicas"
- {name: in staging, namespaceLabels: {environment: staging}, expect: allow, warnings: [At most 3 replicas are allowed.]}
- {name: in production, namespaceLabels: {environment: production}, expect: allow, fires: false}
- {name: an exempt name, new: {metadata: {name: system-dns}}, expect: allow, fires: false}
- {name: another kind, new: {apiVersion: apps/v1, kind: StatefulSet}, expect: allow, fires: false}
