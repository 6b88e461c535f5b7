rule: tls-ip-addresses
defaults:
  new: {spec: {replicas: 3, etcd: {peerPort: 2380}}}
  message: >-
    An entry of ipAddresses is refused: it is not an IP address. Write addresses such as 192.0.2.10, without a port or a prefix length, and list host names in dnsNames. (tls-ip-addresses)
cases:
- {name: a prefix length, patch: {spec: {etcd: {tls: {ipAddresses: [192.0.2.10, 192.0.2.0/24]}}}}, expect: deny}
- {name: both families, patch: {spec: {etcd: {tls: {ipAddresses: [192.0.2.10, '2001:db8::1']}}}}, expect: allow}
- {name: none, patch: {spec: {etcd: {tls: {}}}}, expect: allow}
