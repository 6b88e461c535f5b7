# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- quorate-configmaps-for-users.yaml
- quorate-networkpolicies-for-users.yaml
- quorate-persistentvolumeclaims-for-users.yaml
- quorate-persistentvolumes-for-users.yaml
- quorate-poddisruptionbudgets-for-users.yaml
- quorate-pods-for-users.yaml
- quorate-pods-status-for-users.yaml
- quorate-secrets-for-users.yaml
- quorate-services-for-users.yaml
- quorate-statefulsets-for-users.yaml
