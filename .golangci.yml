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
    - depguard
    - errcheck
    - errorlint
    - forbidigo
    - gocritic
    - ineffassign
    - misspell
    - nilerr
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  exclusions:
    rules:
      - {linters: [forbidigo], text: destructive calls, path-except: '^(reconcilers|internal/(restore|controlplane))/'}
      - {linters: [forbidigo], text: destructive calls, path: '^reconcilers/(etcd/internal/act|internal/removal)/'}
      - {linters: [forbidigo], text: '`(os|slices|markers|\w+\.([sS]tore|Safety|markers))\.(Delete|Remove)`|`cel\.Delete`', path-except: ^reconcilers/etcd/}
      # internal/talos and internal/restore/talos.go are the clients that implement the Talos calls.
      - {linters: [forbidigo], text: "'s owner", path: '^(test|internal/talos)/|^internal/restore/(talos|running/act)\.go$'}
      - {linters: [forbidigo], text: removal's owner, path: ^reconcilers/internal/removal/}
      - {linters: [forbidigo], text: removal.Actor, path-except: ^reconcilers/(machine|cluster)/}
      - {linters: [forbidigo], text: drains, path: '^(test|reconcilers/machine|cmd/quorate/internal/manager)/'}
      # These only share a name: methods with fewer than Talos' two arguments, the time limits, and the Etcd controller's own.
      - {linters: [forbidigo], text: '\.(Reset|Recover)` ', source: '\.(Reset|Recover)\([^,]*\)[^,]*$'}
      - {linters: [forbidigo], text: 'l\.(Recover|Leave)`', path: '^guard/restoring/|^internal/restore/running/limits\.go$'}
      - {linters: [forbidigo], text: '`(f\.membership\.Leave|action\.RemoveMember)`', path: ^reconcilers/etcd/}
      - {linters: [forbidigo], text: NewHTTPClient, path: '^(test|release)/|^internal/base/dial/http\.go$'}
      - {linters: [forbidigo], text: NewHTTPClient, source: '^\s*func .*\*http\.Client\b[^{]*\{$'} # a signature builds no client
      # Commands read with their user's own permissions and memory.
      - {linters: [forbidigo], text: internal/kube limits, path: '^(test|release|internal/(kube|operate|admission/(why|doctor)))/|^cmd/quorate/([^/]+\.go$|backup/|doctor/|internal/console/)'}
      # These make the clients from kube.Bound's configuration, or for another cluster with limits of its own.
      - {linters: [forbidigo], text: internal/kube limits its clients, path: '^cmd/quorate/internal/manager/(manager|controllers|election)\.go$|^internal/controlplane/kubernetes\.go$'}
      # These also read other clusters, and keep a bounded part of each page.
      - {linters: [forbidigo], text: internal/kube limits what is kept, source: Continue, path: '^internal/drain/drain\.go$|^reconcilers/machine/pages\.go$'}
      # This passes a page on, and keeps nothing.
      - {linters: [forbidigo], text: internal/kube limits what is kept, source: Continue, path: '^cmd/quorate/internal/manager/scope\.go$'}
      - {linters: [forbidigo], path: '_test\.go$'}
  settings:
    depguard:
      rules:
        # Imports run one way. CONTRIBUTING.md shows the layers.
        api:
          files: ["${config-path}/api/**", "!$test"]
          deny:
            - {pkg: github.com/quorate/quorate/, desc: the API types import nothing of this module}
        decisions:
          files: ["${config-path}/{cel,guard,certs,manifests}/**", "!${config-path}/cel/suite/**", "!$test"]
          list-mode: lax
          allow: [github.com/quorate/quorate/internal/base/]
          deny:
            - {pkg: github.com/quorate/quorate/internal, desc: this package is below internal}
            - &reconcilers {pkg: github.com/quorate/quorate/reconcilers, desc: this package is below the reconcilers}
            - &webhooks {pkg: github.com/quorate/quorate/webhooks, desc: this package is below the webhook}
            - &suite {pkg: github.com/quorate/quorate/cel/suite, desc: this package is below the policy tools}
            - &commands {pkg: github.com/quorate/quorate/cmd, desc: this package is below the commands}
        base:
          files: ["${config-path}/internal/base/**", "!$test"]
          list-mode: lax
          allow: [github.com/quorate/quorate/internal/base/, github.com/quorate/quorate/api/]
          deny:
            - {pkg: github.com/quorate/quorate/, desc: internal/base imports only itself and the API types}
        internal:
          files: ["${config-path}/internal/**", "!$test"]
          deny: [*reconcilers, *webhooks, *suite, *commands]
        services:
          files: ["${config-path}/{reconcilers,webhooks,cel/suite}/**", "!$test"]
          deny: [*commands]
        backup-controller:
          files: ["!${config-path}/{cmd/quorate/internal/manager,reconcilers/backup,test}/**", "!$test"]
          deny:
            - {pkg: github.com/quorate/quorate/reconcilers/backup, desc: only the manager imports this controller; use internal/backup}
        talos-api:
          files: ["!${config-path}/{internal/talos,test}/**", "!$test"]
          deny:
            - {pkg: github.com/siderolabs/talos/pkg/machinery/client, desc: only internal/talos calls the Talos API}
            - {pkg: github.com/siderolabs/talos/pkg/machinery/api, desc: only internal/talos calls the Talos API}
        etcd-features:
          files: ["**/reconcilers/etcd/internal/**"]
          deny:
            - pkg: github.com/quorate/quorate/reconcilers/etcd/internal/feature
              desc: only reconcilers/etcd imports a feature; move shared code down, or declare an interface
    forbidigo:
      # The pattern matches names and not types, so a type assertion does not get around it.
      forbid:
        - pattern: \.(Delete|DeleteAllOf|DeleteCollection|SubResource|Evict(V1)?|Remove|MemberRemove|MoveLeader)$
          msg: destructive calls go through reconcilers/etcd/internal/act or reconcilers/internal/removal
        - pattern: \.(Reset|Bootstrap|Recover|EtcdRecover|RestartKubelet|RemoveUnstarted)$
          msg: only the restore's owner, internal/restore/running/act.go, may wipe or recover a Talos node
        - pattern: \.(Leave|ForfeitLeadership|RemoveMember|EtcdLeaveCluster|EtcdRemoveMemberByID|EtcdForfeitLeadership)$
          msg: only the removal's owner, reconcilers/internal/removal, and the restore's may remove a Talos node's member
        - pattern: \.(Step|RemoveFinalizer|Compact)$
          msg: the TalosMachine and TalosCluster controllers drain, release and compact through removal.Actor
        - pattern: ^drain\.Drainer$
          msg: only the TalosMachine controller drains a Node
        - pattern: ^http\.(Client|Transport|DefaultClient|DefaultTransport|Get|Head|Post|PostForm)$
          msg: dial.NewHTTPClient limits headers and follows no redirect
        - pattern: \.(NewForConfig\w*|\w*(HTTP|REST)ClientFor\w*|InClusterConfig|BuildConfigFromFlags|GetConfigOrDie|NewManager|GetAPIReader)$|^client\.New(WithWatch)?$
          msg: internal/kube limits its clients, so use one that the manager hands out
        - pattern: \.(Get)?Continue$|^pager\.New$|^\w*(cache|informers?)\.New(\w*Informer\w*|Reflector\w*)?$
          msg: internal/kube limits what is kept of a list, so use its EachPage or NewInformer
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
