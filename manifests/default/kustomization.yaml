# Installs all of Quorate: kubectl apply -k manifests/default
#
# kubectl delete -k uninstalls Quorate. The deletion of the CRDs is refused, so etcd
# clusters keep running. See docs/operate/install.md.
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
