rule: budget-not-weakened
defaults:
  old: {spec: {minAvailable: 2, unhealthyPodEvictionPolicy: IfHealthyBudget, selector: {matchLabels: {app: etcd}}}}
  message: >-
    Weakening an Etcd's PodDisruptionBudget is refused: evictions could cause a loss of quorum. To allow more evictions, repair the unhealthy members or increase spec.replicas of the Etcd. (budget-not-weakened)
cases:
- {name: fewer available, patch: {spec: {minAvailable: 1}}, expect: deny}
- {name: more available, patch: {spec: {minAvailable: 3}}, expect: allow}
- {name: a percentage, patch: {spec: {minAvailable: 10%}}, expect: deny}
- {name: maxUnavailable instead, patch: {spec: {minAvailable: null, maxUnavailable: 3}}, expect: deny}
- {name: other pods, patch: {spec: {selector: {matchLabels: {app: other}}}}, expect: deny}
- {name: unready pods may go, patch: {spec: {unhealthyPodEvictionPolicy: AlwaysAllow}}, expect: deny}
- {name: a label, patch: {metadata: {labels: {team: shop}}}, expect: allow}
- {name: repaired after a percentage, old: {spec: {minAvailable: 10%}}, patch: {spec: {minAvailable: 2}}, expect: allow}
- {name: repaired after it was unset, old: {spec: {minAvailable: null}}, patch: {spec: {minAvailable: 2}}, expect: allow}
