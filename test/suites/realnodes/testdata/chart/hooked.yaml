# In the manner of Bitnami's chart. Its probe succeeds too early.
password: kept
hasProbe: true
hasBudget: true
removesMemberOnStop: true
