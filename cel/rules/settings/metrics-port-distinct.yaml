id: metrics-port-distinct
doc: metricsPort must differ from clientPort, peerPort and the agent's port 8081.
resource: etcds
path: spec.etcd
expression: |
  !has(self.metricsPort) || self.metricsPort != self.clientPort && self.metricsPort != self.peerPort && self.metricsPort != 8081
message: >-
  This metricsPort is refused: etcd or its agent already listens on it. Use another port, such as 2381. (metrics-port-distinct)
reason: FieldValueInvalid
fieldPath: .metricsPort
layers: [crd, webhook, vap]
binds: everyone
