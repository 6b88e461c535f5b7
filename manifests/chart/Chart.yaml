apiVersion: v2
name: quorate
description: A Kubernetes operator that runs etcd clusters and rejects changes that would break quorum
type: application
# version and appVersion are set when the chart is packaged. The image tag defaults to
# appVersion.
version: 0.0.0
appVersion: latest
kubeVersion: ">=1.33.0-0"
keywords: [etcd, quorum, operator, admission]
