rule: memory-limit-kept
x-containers:
- &etcd {name: etcd, resources: {limits: {memory: 1Gi}}}
- &guard {name: guard}
- &proxy {name: proxy, resources: {limits: {memory: 16Mi}}}
defaults:
  subresource: resize
  old: {spec: {containers: [*etcd, *guard], initContainers: [*proxy]}}
  messageContains: the member could be killed without a quorum check
cases:
- {name: a lower limit, patch: {spec: {containers: [{name: etcd, resources: {limits: {memory: 16Mi}}}, *guard]}}, expect: deny}
- {name: a higher limit, patch: {spec: {containers: [{name: etcd, resources: {limits: {memory: 2Gi}}}, *guard]}}, expect: allow}
- {name: the same limit in another unit, patch: {spec: {containers: [{name: etcd, resources: {limits: {memory: 1024Mi}}}, *guard]}}, expect: allow}
- {name: a new limit, patch: {spec: {containers: [*etcd, {name: guard, resources: {limits: {memory: 2Gi}}}]}}, expect: deny}
- {name: a request, patch: {spec: {containers: [*etcd, {name: guard, resources: {requests: {memory: 64Mi}}}]}}, expect: allow}
- {name: a sidecar's limit, patch: {spec: {initContainers: [{name: proxy, resources: {limits: {memory: 8Mi}}}]}}, expect: deny}
- {name: a new limit of the pod, patch: {spec: {resources: &two {limits: {memory: 2Gi}}}}, expect: deny}
- {name: a lower limit of the pod, old: {spec: {resources: *two}}, patch: {spec: {resources: {limits: {memory: 1500Mi}}}}, expect: deny}
- {name: a higher limit of the pod, old: {spec: {resources: *two}}, patch: {spec: {resources: {limits: {memory: 3Gi}}}}, expect: allow}
