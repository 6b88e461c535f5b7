# Everything: kubectl apply -k manifests/default
#
# kubectl delete -k takes it out again and leaves the clusters running: the deletion of the
# CRDs is refused. docs/install.md has more.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../manager
- ../crd
- ../rbac
- ../policy
- ../components
- ../protection
- ../webhook
