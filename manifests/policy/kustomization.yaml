# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- quorate-etcdbackups-status-for-users.yaml
- quorate-etcdbackups.yaml
- quorate-etcdoperations-for-users.yaml
- quorate-etcdoperations-status-for-users.yaml
- quorate-etcdoperations.yaml
- quorate-etcds-for-users.yaml
- quorate-etcds-status-for-users.yaml
- quorate-etcds.yaml
- quorate-externaletcdbackups-status-for-users.yaml
- quorate-externaletcdbackups.yaml
- quorate-externaletcds-status-for-users.yaml
- quorate-externaletcds.yaml
- quorate-talosclusters-status-for-users.yaml
- quorate-talosclusters.yaml
- quorate-talosetcdbackups-status-for-users.yaml
- quorate-talosetcdbackups.yaml
- quorate-talosmachines-for-users.yaml
- quorate-talosmachines-status-for-users.yaml
- quorate-talosmachines.yaml
- quorate-talosoperations-for-users.yaml
- quorate-talosoperations-status-for-users.yaml
- quorate-talosoperations.yaml
