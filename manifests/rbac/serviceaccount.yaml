# Written from manifests/chart/templates/rbac/serviceaccount.yaml by manifests/render.sh: change it there.
---
# The controller's identity, which is exempt from the admission webhook. Anyone who can
# impersonate this ServiceAccount or create tokens for it is exempt too. `quorate doctor`
# lists who can.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate-controller
  namespace: quorate-system
  labels:
    app.kubernetes.io/name: quorate
