apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: nftables
hostnameOverride: {{.Name}}
clientConnection: {kubeconfig: kube-proxy.kubeconfig}
bindAddress: "{{.Any}}"
clusterCIDR: {{.AllPods}}
# The table is the whole machine's: leave its size alone.
conntrack: {maxPerCore: 0, min: 0}
