# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- quorate-etcdbackups.yaml
- quorate-etcdoperations-controller-exempt.yaml
- quorate-etcdoperations-status-controller-exempt.yaml
- quorate-etcdoperations.yaml
- quorate-etcds-controller-exempt.yaml
- quorate-etcds-status-controller-exempt.yaml
- quorate-etcds.yaml
- quorate-externaletcdbackups.yaml
- quorate-talosclusters-status-controller-exempt.yaml
- quorate-talosclusters.yaml
- quorate-talosetcdbackups.yaml
- quorate-talosmachines-controller-exempt.yaml
- quorate-talosmachines-status-controller-exempt.yaml
- quorate-talosmachines.yaml
- quorate-talosoperations-controller-exempt.yaml
- quorate-talosoperations-status-controller-exempt.yaml
- quorate-talosoperations.yaml
