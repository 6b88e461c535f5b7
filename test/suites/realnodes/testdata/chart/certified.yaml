# In the manner of Kamaji's chart: client certificates, and no readiness probe. The test sets tls.ca, tls.crt and tls.key.
tls: {ca: "", crt: "", key: ""}
