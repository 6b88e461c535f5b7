# The machine configuration of a Talos node. Nothing calls out, and what needs a pod network is left out.
version: v1alpha1
machine:
  type: {{if .Worker}}worker{{else}}controlplane{{end}}
  token: {{.Secrets.TrustdInfo.Token}}
  ca: {{call .Authority .Secrets.Certs.OS}}
  time: {disabled: true}
  network: {nameservers: [127.0.0.1]}
  features:
    hostDNS: {enabled: true, forwardKubeDNSToHost: true}
    kubePrism: {enabled: true, port: 7445}
  registries:
    mirrors:
      "*": {endpoints: ["http://{{.Hub}}:5000"], skipFallback: true}
  kubelet:
    image: registry.example.com/kubelet:v{{.Kubernetes}}
    nodeIP: {validSubnets: ["{{.Address}}/32"]}
    extraConfig:
      featureGates: {KubeletInUserNamespace: true}
      cgroupsPerQOS: false
      enforceNodeAllocatable: [none]
      localStorageCapacityIsolation: false
      evictionHard: {memory.available: 1Mi}
      makeIPTablesUtilChains: false
{{- if not .Worker}}
  controlPlane:
    scheduler: {disabled: true}
{{- end}}
cluster:
  id: {{.Secrets.Cluster.ID}}
  secret: {{.Secrets.Cluster.Secret}}
  clusterName: factory
  controlPlane: {endpoint: "https://{{.Endpoint}}:6443"}
  token: {{.Secrets.Secrets.BootstrapToken}}
  ca: {{call .Authority .Secrets.Certs.K8s}}
  network:
    cni: {name: none}
    dnsDomain: cluster.local
    podSubnets: [10.244.0.0/16]
    serviceSubnets: [10.96.0.0/12]
  discovery:
    enabled: {{.Discovery}}
    registries:
      kubernetes: {disabled: true}
      service: {endpoint: "http://{{.Hub}}:3000"}
{{- if not .Worker}}
  secretboxEncryptionSecret: {{.Secrets.Secrets.SecretboxEncryptionSecret}}
  aggregatorCA: {{call .Authority .Secrets.Certs.K8sAggregator}}
  serviceAccount: {key: {{.ServiceAccountKey}}}
  apiServer:
    image: registry.example.com/kube-apiserver:v{{.Kubernetes}}
    certSANs: ["{{.Hub}}"]
    extraArgs: {enable-aggregator-routing: "true"}   # Without kube-proxy, webhooks are called at their pods.
    auditPolicy: {apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}
  controllerManager:
    image: registry.example.com/kube-controller-manager:v{{.Kubernetes}}
  etcd:
    ca: {{call .Authority .Secrets.Certs.Etcd}}
  proxy: {disabled: true}
  coreDNS: {disabled: true}
{{- with .Documents}}
---
{{.}}
{{- end}}
{{- end}}
