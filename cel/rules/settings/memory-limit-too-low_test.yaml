rule: memory-limit-too-low
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    A memory limit below 16Mi is refused: the container could not start. Check the unit in resources and agentResources: 512Mi is 512 mebibytes, but 512m is half a byte. (memory-limit-too-low)
cases:
- {name: half a byte, patch: {spec: {pod: {resources: {limits: {memory: 512m}}}}}, expect: deny}
- {name: no unit for the agent, patch: {spec: {pod: {agentResources: {limits: {memory: 512}}}}}, expect: deny}
- {name: at creation, operation: CREATE, patch: {spec: {pod: {resources: {limits: {memory: 512m}}}}}, expect: deny}
- {name: the least, patch: {spec: {pod: {resources: {limits: {memory: 16Mi}}}}}, expect: allow}
- {name: no limit, patch: {spec: {replicas: 5}}, expect: allow}
- name: a stored limit stays editable
  old: {spec: {pod: {resources: {limits: {memory: 512m}}}}}
  patch: {spec: {pod: {resources: {limits: {cpu: 1}}}}}
  expect: allow
