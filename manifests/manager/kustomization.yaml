apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- namespace.yaml
- resourcequota.yaml
- deployment.yaml
- webhook.yaml
- poddisruptionbudget.yaml
# To use another image: kustomize edit set image quorate=REGISTRY/quorate:TAG
# The members' agent uses the same image.
images:
- name: quorate
  newTag: latest
