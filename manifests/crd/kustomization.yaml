# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- quorate.dev_admissionrules.yaml
- quorate.dev_etcdbackups.yaml
- quorate.dev_etcdoperations.yaml
- quorate.dev_etcds.yaml
- quorate.dev_externaletcdbackups.yaml
- quorate.dev_externaletcds.yaml
- quorate.dev_talosclusters.yaml
- quorate.dev_talosetcdbackups.yaml
- quorate.dev_talosmachines.yaml
- quorate.dev_talosoperations.yaml
