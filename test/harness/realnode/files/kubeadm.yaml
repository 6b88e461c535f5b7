apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
certificateKey: "{{.Kubeadm.CertificateKey}}"
# The preflight checks expect systemd and a registry. The add-ons have no images here.
skipPhases: [preflight, addon]
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: {{.Kubeadm.Version}}
controlPlaneEndpoint: {{.Kubeadm.Endpoint}}:6443
etcd: {local: {imageTag: {{.Kubeadm.EtcdTag}}}}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failCgroupV1: false
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
imageGCHighThresholdPercent: 100
