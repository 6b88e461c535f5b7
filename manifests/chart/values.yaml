# The defaults install on any cluster. docs/install.md tells when to change which.

# The image of the manager, in which the members' agent is too.
image:
  # Such as registry.example.com/team; empty for a name that the nodes resolve by themselves.
  registry: ""
  repository: quorate
  # Empty for the chart's appVersion. A digest is written as sha256:…, and wins.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent

# Secrets of the manager's namespace to pull its image with: [{name: registry}]. Members run
# in other namespaces, and have their own in the Etcd's spec.pod.imagePullSecrets.
imagePullSecrets: []

# The image with etcd in it; {version} stands for the release, such as 3.6.14. Empty for
# that of the etcd project.
etcdImage: ""

# Both serve; one of them runs the controllers.
replicas: 2

webhook:
  # Where the manager listens for the API server. Firewalls between control plane and nodes
  # mostly let 10250 through: it is the kubelet's, on the node's own address.
  port: 10250
  # A Secret of the manager's namespace whose ca.crt signs the client certificates of the API
  # servers. The webhook then answers nobody else: docs/trust.md says how to set it up, which
  # comes first.
  clientCASecret: ""

# What happens to a change to an Etcd's pods, PVCs, StatefulSet, Services, ConfigMap or
# PodDisruptionBudget that would cost the quorum or data: Deny, Warn or Off.
componentProtection: Deny

# Empty for none. Classes whose names begin with system- get a ResourceQuota, without which
# some clusters refuse them outside of kube-system.
priorityClassName: system-cluster-critical

resources:
  requests: {cpu: 50m, memory: 96Mi}
  # More than all reviews at once can take up (webhooks/inflight.go). Garbage is collected
  # before it is reached: the manager is told 86 % of it.
  limits: {memory: 512Mi}

nodeSelector: {}
tolerations: []
affinity: {}
podLabels: {}
podAnnotations: {}
# For a cloud identity, such as eks.amazonaws.com/role-arn; docs/backup.md says who may use it.
serviceAccountAnnotations: {}

# Further flags of the manager, such as --learner-grace=5m.
extraArgs: []

metrics:
  # A Service in front of the metrics of both replicas.
  service: false
  # A ServiceMonitor, for the Prometheus operator, with the Service.
  serviceMonitor: false
  # Labels by which a Prometheus finds its ServiceMonitors and rules.
  serviceMonitorLabels: {}
  # A PrometheusRule with files/alerts.yaml.
  alerts: false
  # A ConfigMap with files/dashboard.json, for Grafana's sidecar.
  dashboard: false

networkPolicy:
  # Off, as some networks (Cilium's among them) take no range of addresses for the API server
  # and the nodes, which the manager must reach: there, write a policy of your own.
  enabled: false
  # Where the manager may not connect to.
  except:
    ipv4: [169.254.0.0/16, 100.100.100.200/32, 168.63.129.16/32, 192.0.0.192/32]
    ipv6: ["fe80::/10", "fd00:ec2::/32", "fd20:ce::254/128"]
