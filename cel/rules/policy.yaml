# The suite's settings for this folder: what the rules are about, and who is exempt.
group: quorate.dev
crds: [../../manifests/crd/*.yaml]
controller: system:serviceaccount:quorate-system:quorate-controller
shared: protocols.yaml
