# Set the image, because none is published. Some clusters need other values too, such as those with OpenShift, a proxy,
# no worker nodes, or an API server that cannot reach pods. See docs/operate/install.md.

# The manager image. It also contains the agent that runs in each member pod.
image:
  # The registry, such as registry.example.com/team. If empty, the image name has no
  # registry prefix.
  registry: ""
  repository: quorate
  # The image tag. Defaults to the chart's appVersion.
  tag: ""
  # The image digest, written as sha256:HEX. It takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent

# Secrets in the manager's namespace for pulling its image, such as [{name: registry}].
# Member pods run in other namespaces and use the Etcd's spec.pod.imagePullSecrets.
imagePullSecrets: []

# The etcd image. {version} is replaced with the etcd version, such as 3.6.14. Defaults to
# the etcd project's image.
etcdImage: ""

# The number of replicas of the manager, and of the admission webhook. One manager is the
# leader and runs the controllers.
replicas: 2

# The namespaces that the manager serves, or empty for all. The manager gets a Role in each of
# them instead of cluster-wide access to Secrets and pods. The namespaces must exist.
watchNamespaces: []

# Set one of these to false to remove its controllers and their permissions. ExternalEtcdBackups
# work with either.
controllers:
  etcd: true
  talos: true

# Install only the CRD, the controller and the permissions for ExternalEtcdBackups, without the
# webhook. This overrides controllers. Unless tolerations are set, the manager then tolerates
# the taints of control plane nodes. Do not set this on a full installation, which serves
# ExternalEtcdBackups already: its Etcds and Talos clusters would lose their backups, repairs,
# certificate renewals and protection.
externalBackupsOnly: false

# Let the manager write the Secrets that an Etcd's default TLS and spec.etcd.auth need. An admission
# policy limits it to Secrets of its own type.
manageSecrets: true

# Let the built-in edit and admin roles manage Etcds and their backups.
aggregateToEdit: true

# Report the largest key prefixes in the status of an Etcd whose database is full. Everyone who
# can view the Etcd sees them.
reportKeyPrefixes: true

webhook:
  # Run the webhook in its own Deployment. If false, the manager's pods serve it.
  separate: true
  # The port of the admission webhook. The default is the kubelet's port number, which most
  # firewalls between the control plane and the nodes already allow. It does not conflict
  # with the kubelet, which listens on the node's address.
  port: 10250
  # Run the webhook in the node's network, if the API server cannot reach pods. Port 10250 then
  # becomes 10270. The probes and the metrics use the next two ports, on loopback only.
  hostNetwork: false
  # A Secret in the manager's namespace whose ca.crt signs the API servers' client
  # certificates. If set, the webhook rejects all other clients. Configure the API servers
  # first, as described in docs/operate/security.md.
  clientCASecret: ""
  # Additional environment variables, volumes and mounts of the webhook's own pods.
  extraEnv: []
  volumes: []
  volumeMounts: []
  # If one of these is set, even to an empty value, it replaces the top-level value in those pods.
  # resources: {}
  # nodeSelector: {}
  # tolerations: []
  # affinity: {}
  # topologySpreadConstraints: []

# How to handle a change to an Etcd's pods, PVCs, StatefulSet, Services, ConfigMap or
# PodDisruptionBudget that would break quorum or lose data: Deny, Warn or Off.
componentProtection: Deny

# Whether that also covers the members' Nodes and PersistentVolumes. GKE Autopilot allows no webhook or policy for those.
protectNodesAndVolumes: true

# Namespaces whose pods, PVCs and other objects are never sent to the webhook. DigitalOcean and
# GKE expect kube-system here. An Etcd in one of them is not protected from the deletion of its pods and PVCs.
componentWebhookExcludedNamespaces: []

# The PriorityClass of the manager pods, or empty for none. For a system-* class the chart
# also creates a ResourceQuota, which some clusters require outside kube-system.
priorityClassName: system-cluster-critical

# The resources of the manager container, and of the webhook container.
resources:
  requests: {cpu: 50m, memory: 96Mi}
  # The limit covers the maximum number of concurrent admission requests. The chart sets
  # GOMEMLIMIT to 86% of it, so that garbage is collected before the limit is reached.
  limits: {memory: 512Mi}

# The manager's emptyDir volume for snapshots that are being verified or restored.
scratch:
  # The volume's size limit, which reserves nothing. The largest snapshot is a seventh of it.
  size: 120Gi
  # The manager's request for ephemeral storage. Raise it to the size of your largest database,
  # so that the manager runs on a node that has room for it.
  request: 1Gi

# The user of the manager and webhook pods. runAsGroup defaults to the same ID. On OpenShift,
# set assignedByPlatform, which leaves both IDs unset.
securityContext:
  runAsUser: 65532
  assignedByPlatform: false

# The scheduling settings and additional metadata of the manager and webhook pods.
nodeSelector: {}
tolerations: []
affinity: {}
podLabels: {}
podAnnotations: {}
# Replaces the default, which prefers different nodes. A constraint without a labelSelector
# selects the pods of its own Deployment.
topologySpreadConstraints: []
# Annotations of the manager's ServiceAccount, such as eks.amazonaws.com/role-arn or
# azure.workload.identity/client-id for a cloud identity. Azure also needs a label in podLabels.
# See docs/backup/stores.md for which backups can use that identity.
serviceAccountAnnotations: {}

# Additional flags of the manager and the webhook, such as --learner-grace=5m.
# See docs/reference/cli.md.
extraArgs: []

# Additional environment variables, volumes and mounts of the manager.
extraEnv: []
volumes: []
volumeMounts: []

# The manager's proxy for object stores, such as http://proxy.example.com:3128, and the hosts,
# domains and CIDRs that bypass it. No other pod gets these values. The chart adds the API server's
# address to no_proxy. NO_PROXY in extraEnv replaces the whole list.
http_proxy: ""
https_proxy: ""
no_proxy: ""

# The same for the pods that download a snapshot when an Etcd is restored. Those pods run in the
# Etcd's namespace, whose users can read the proxy's URL, including any password.
restorePods:
  http_proxy: ""
  https_proxy: ""
  no_proxy: ""

metrics:
  # Create a Service for the metrics of all manager replicas.
  service: false
  # Create a ServiceMonitor for the Prometheus Operator. This also creates the Service.
  serviceMonitor: false
  # Create a PodMonitor for etcd's own metrics, from every Etcd that has spec.etcd.metricsPort.
  podMonitor: false
  # Labels of the ServiceMonitor, the PodMonitor and the PrometheusRule, to match the selectors
  # of your Prometheus.
  serviceMonitorLabels: {}
  # Create a PrometheusRule with the alerts in files/alerts.yaml.
  alerts: false
  # The address of the folder docs, to which the alerts link. Set it to your release's tag or to a mirror.
  manualURL: https://github.com/quorate/quorate/blob/main/docs
  # Create a ConfigMap with files/dashboard.json for Grafana's dashboard sidecar.
  dashboard: false

networkPolicy:
  # Create a NetworkPolicy for the manager. It is off by default because some network
  # plugins, including Cilium, do not match the API server and the nodes by CIDR, and the
  # manager must reach both. With such a plugin, write your own policy.
  enabled: false
  # CIDRs that the manager must not connect to. Defaults to link-local and cloud metadata
  # addresses.
  except:
    ipv4: [169.254.0.0/16, 100.100.100.200/32, 168.63.129.16/32, 192.0.0.192/32]
    ipv6: ["fe80::/10", "fd00:ec2::/32", "fd20:ce::254/128"]
