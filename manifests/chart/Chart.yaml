apiVersion: v2
name: quorate
description: A Kubernetes operator that runs etcd clusters and rejects changes that would break quorum
type: application
# version is the newest release in CHANGELOG.md. Packaging sets both fields to the
# version that is built. The image tag defaults to appVersion.
version: 0.8.0
appVersion: latest
kubeVersion: ">=1.33.0-0"
keywords: [etcd, quorum, operator, admission]
