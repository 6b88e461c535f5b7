# In the manner of Bitnami's chart up to version 10. Its probe succeeds too early.
password: kept
probe: early
hasBudget: true
removesMemberOnStop: true
