rule: request-above-limit
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    A resource request above its limit is refused: Kubernetes would not create the pods. Lower the request or raise the limit in resources or agentResources. (request-above-limit)
cases:
- {name: memory, patch: {spec: {pod: {resources: {requests: {memory: 2Gi}, limits: {memory: 1Gi}}}}}, expect: deny}
- {name: the agent's CPU, patch: {spec: {pod: {agentResources: {requests: {cpu: 1}, limits: {cpu: 500m}}}}}, expect: deny}
- {name: whole numbers, patch: {spec: {pod: {resources: {requests: {cpu: 2}, limits: {cpu: 1}}}}}, expect: deny}
- {name: equal, patch: {spec: {pod: {resources: {requests: {memory: 1024Mi}, limits: {memory: 1Gi}}}}}, expect: allow}
- {name: a request alone, patch: {spec: {pod: {resources: {requests: {cpu: 2}}}}}, expect: allow}
- name: a stored pair stays editable
  old: {spec: {pod: {resources: {requests: {memory: 2Gi}, limits: {memory: 1Gi}}}}}
  patch: {spec: {pod: {priorityClassName: high}}}
  expect: allow
