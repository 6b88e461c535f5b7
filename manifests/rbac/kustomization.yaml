apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- serviceaccount.yaml
- controller.yaml
- etcd.yaml
- secrets.yaml
- shared-clusters.yaml
- talos.yaml
- certificates.yaml
- webhook.yaml
- reservations.yaml
- users.yaml
