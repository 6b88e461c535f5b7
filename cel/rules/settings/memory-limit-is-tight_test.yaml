rule: memory-limit-is-tight
defaults:
  old: {spec: {replicas: 3}}
  expect: allow
  warnings:
  - >-
    spec.pod.resources.limits.memory: with less than 128Mi, etcd is likely to be killed under load, on all members at once. Raise the limit or remove it. (memory-limit-is-tight)
cases:
- {name: too little, patch: {spec: {pod: {resources: {limits: {memory: 64Mi}}}}}}
- {name: enough, patch: {spec: {pod: {resources: {limits: {memory: 128Mi}}}}}, warnings: []}
- {name: no limit, patch: {spec: {replicas: 5}}, warnings: []}
- {name: unchanged, old: {spec: {pod: {resources: {limits: {memory: 64Mi}}}}}, patch: {spec: {replicas: 5}}, warnings: []}
