# The pod does not show how etcd is configured, and the members are not named after their pods.
memberPrefix: node
