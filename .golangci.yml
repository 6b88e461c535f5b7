# What test/lint/lint judges new lines by: rules that find faults, not tastes. go vet runs
# by itself (make verify-vet).
version: "2"

run:
  # In CI it gets only the time that the tests leave.
  timeout: 80m
  # The long tests have these tags: without them, what only they use seems unused.
  build-tags: [crash, upgrade]
  # The tests run on the same cores.
  concurrency: 2
  # Several checkouts on one machine take turns.
  allow-serial-runners: true
  relative-path-mode: cfg

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errorlint
    - gocritic
    - ineffassign
    - misspell
    - nilerr
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      # Nothing is lost, and nobody could be told.
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - os.Remove
        - os.RemoveAll
        - (io.ReadCloser).Close
    gocritic:
      disabled-checks:
        # A program's main ends its signal handler by ending.
        - exitAfterDefer

issues:
  # Every finding, not the first few of a kind.
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable:
    - gofmt
