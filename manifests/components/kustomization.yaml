# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- quorate-configmaps-controller-exempt.yaml
- quorate-persistentvolumeclaims-controller-exempt.yaml
- quorate-poddisruptionbudgets-controller-exempt.yaml
- quorate-pods-controller-exempt.yaml
- quorate-services-controller-exempt.yaml
- quorate-statefulsets-controller-exempt.yaml
