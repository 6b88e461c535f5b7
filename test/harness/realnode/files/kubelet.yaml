apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failCgroupV1: false
cgroupDriver: cgroupfs
cgroupRoot: /{{.Cgroup}}/{{.Name}}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: {{.Dir}}/ca.crt}}
authorization: {mode: Webhook}
tlsCertFile: {{.Dir}}/kubelet.crt
tlsPrivateKeyFile: {{.Dir}}/kubelet.key
# This CoreDNS cannot forward. Resolvers go on to the server of a Network when CoreDNS fails for a name.
clusterDNS: ["{{.DNS}}"{{with .PublicDNS}}, {{.}}{{end}}]
clusterDomain: {{.Domain}}
# Empty: nothing here leaves the machine.
resolvConf: {{.Dir}}/resolv.conf
# The disk and the memory are those of the whole machine, and no node's to tidy up.
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
imageGCHighThresholdPercent: 100
