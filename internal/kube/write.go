package kube

import "time"

// WriteTimeout is the least time that a deadline must leave for one write or dry run. Somebody else's
// admission webhook can take 30 s before it fails open, and the API server ends a write after 34 s.
const WriteTimeout = 35 * time.Second
