# What people and CI do with this repository. `make help` lists the main targets, and test/README.md the others.

SHELL := /bin/sh
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory

# One set of flags for everything, the control plane's parts included: packages
# that several programs share are compiled once, and the result is reproducible.
# No debug tables: they add a tenth to the time for compiling, and double the time for linking a test.
# go test does not vet, since `make verify` does.
export CGO_ENABLED := 0
export GOFLAGS     := $(GOFLAGS) -trimpath -buildvcs=false -gcflags=all=-dwarf=false -ldflags=-w -vet=off

# Releases need the security fixes of this Go version, and the tests run what is released.
# The go command downloads it as a module, also where it is set to ignore the toolchain line.
export GOTOOLCHAIN := $(shell awk '$$1 == "toolchain" { print $$2 }' go.mod)

# The compiler, the linter and tests with small heaps take a third less time when they
# collect garbage this rarely. Servers take more, so the end-to-end tests do without.
build image release generate verify test-unit test-parity test-rules test-policy test-fuzz test-histories: export GOGC := 400

# The version that bin/quorate reports: the same commit gives the same bytes.
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
# The oldest and the newest supported Kubernetes.
OLDEST  := 1.33
NEWEST  := 1.37
# How long each of the two steps of `make test-fuzz` lasts: a count of inputs, or a time.
FUZZTIME ?= 12000x
# `make bench ONLY=regexp` runs a part.
ONLY ?=
# `make release PLATFORMS=linux/amd64,darwin/arm64` builds only those.
PLATFORMS ?=
# Where `make generate` writes; `make verify` generates elsewhere and compares.
OUT ?= .

TOOLS     := go -C test/tools/build run .
# $(call command,NAME) builds test/cmd/NAME, showing progress, and runs it. $(call demo,NAME) runs it in test/.
command    = $(TOOLS) --command $(1) >/dev/null && exec bin/cmd/$(1)
demo       = $(TOOLS) --command $(1) >/dev/null && cd test && exec ../bin/cmd/$(1)
RUN_TESTS := $(call command,run-tests)
# gotestsum prints the results of go test and repeats the output of failed tests at the end.
GO_TEST   := "$$(go -C '$(CURDIR)/test' tool -n gotestsum)" --
MODULES   := . release test test/benchmarks/runner test/tools/build
ALL_GO    := git ls-files -co --exclude-standard '*.go'
CONDITION := manifests/chart/files/condition.cel
REFERENCE := $(patsubst %,docs/reference/%.md,api cli metrics rules)
GENERATED := api/v1alpha1/zz_generated.deepcopy.go manifests/crd manifests/policy manifests/components $(CONDITION) $(REFERENCE)

# --- Start here

.PHONY: demo
demo: control-plane ## Show refusals, a scale-in and a protected chart, with a real API server and real etcd members
	@$(call demo,demo)

.PHONY: test
test: tools test-rules ## Run the quick tests: go test -short, the rules' cases, and a scale-in at a real API server
	@$(RUN_TESTS) quick

.PHONY: build
build: ## Build bin/quorate, bin/quorate-guard and bin/quorate-guard-reader (static, reproducible)
	go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/quorate ./cmd/quorate
	go build -ldflags '-s -w' -o bin/ ./cmd/quorate-guard ./cmd/quorate-guard-reader
	@ln -sf quorate bin/kubectl-quorate

.PHONY: generate
generate: ## Generate the deep copy functions, CRDs, policies, manifests and reference pages
	@mkdir -p $(OUT)/api/v1alpha1 $(OUT)/docs/reference
	@rm -rf $(OUT)/bin/crd-base
	go tool controller-gen object paths=./api/v1alpha1 output:object:dir=$(OUT)/api/v1alpha1
	go tool controller-gen crd paths=./api/v1alpha1 output:crd:dir=$(OUT)/bin/crd-base
	go run ./cmd/quorate policy generate --crds $(OUT)/bin/crd-base --crd-out $(OUT)/manifests/crd --vap-out $(OUT)/manifests/policy \
		--condition-out $(OUT)/$(CONDITION) ./cel/rules
	go run ./cmd/quorate policy generate --vap-out $(OUT)/manifests/components ./cel/rules/components
	manifests/render.sh $(OUT)
	go -C test/tools/crd-ref-docs tool crd-ref-docs --log-level error --renderer markdown --source-path '$(CURDIR)/api/v1alpha1' \
		--templates-dir templates --output-path '$(abspath $(OUT))/docs/reference/api.md'
	@# crd-ref-docs links the underlying type of a map to a heading that does not exist.
	perl -pi -e 's/\[map\[string\](\w+)\]\(#map\[string\]/map of [$$1](#/' $(OUT)/docs/reference/api.md
	go test ./cmd/quorate -run '^TestReference$$' -reference-dir '$(abspath $(OUT))/docs/reference'

.PHONY: verify
verify: verify-generated verify-format verify-modules verify-paths verify-vet verify-lint verify-workflows ## Check generated files, formatting, modules, vet, lint and workflows

# --- More demos (a demo fails if a result is not as expected)

.PHONY: demo-checks
demo-checks: control-plane
	@$(call demo,demo) -checks

.PHONY: demo-talos
demo-talos: control-plane
	@$(call demo,demo-talos)

.PHONY: demo-nodes
demo-nodes: control-plane
	@$(call demo,demo-nodes)

.PHONY: demo-recovery
demo-recovery: control-plane
	@$(call demo,demo-nodes) -recovery

.PHONY: demo-restore
demo-restore: tools
	@$(call demo,demo-restore)

.PHONY: up
up: control-plane ## Run a local cluster with Quorate until interrupted, and print commands to try
	@$(call demo,up)

# --- Build

.PHONY: tools
tools: control-plane
	@$(TOOLS) --etcd all >/dev/null
	@$(TOOLS) --etcd all --wrapped >/dev/null
	@$(TOOLS) --s3 >/dev/null
	@$(TOOLS) --helm >/dev/null

.PHONY: control-plane
control-plane:
	@$(TOOLS) >/dev/null

# What a real node runs: containerd, kubelet, kube-proxy and so on.
.PHONY: tools-nodes
tools-nodes: tools
	@$(TOOLS) --nodes >/dev/null

# Not a part of tools, because it needs npm.
.PHONY: tools-azurite
tools-azurite:
	@$(TOOLS) --azurite >/dev/null

.PHONY: image
image: ## Build the image and the manifests for this machine's architecture into bin/release
	go -C release run . --version '$(VERSION)' --out '$(CURDIR)/bin/release' --platforms linux/$$(go env GOARCH)

.PHONY: release
release: ## Build the images, CLI archives, chart, krew manifest and checksums into bin/release
	go -C release run . --version '$(VERSION)' --out '$(CURDIR)/bin/release' --platforms '$(PLATFORMS)'

.PHONY: screenshots
screenshots: tools
	@mkdir -p bin/screenshots docs/operate/console
	cd test && QUORATE_BROWSER=require QUORATE_SCREENSHOTS='$(CURDIR)/bin/screenshots' $(GO_TEST) -count=1 -timeout 30m \
		-run '^Test(Pages|Changes|Console)$$' ./suites/console ./suites/talosrestore
	cd bin/screenshots && cp clusters.png cluster.png scale.png plan.png operation.png ../../docs/operate/console

# --- Test (test/README.md explains the tiers)

.PHONY: test-ci
test-ci: tools-nodes tools-azurite ## Run what CI adds to make test: slow unit tests and end-to-end tests (Linux, root)
	@$(RUN_TESTS) ci

.PHONY: test-changed
test-changed: $(if $(PLAN),,tools) ## Run the long suites that your changes since BASE (default origin/main) need; PLAN=1 only prints them
	@$(RUN_TESTS) $(if $(PLAN),plan,changed) '$(or $(BASE),origin/main)'

.PHONY: test-all
test-all test-changed test-results test-crash: export QUORATE_NODES ?= require
test-all test-changed test-results test-crash: export QUORATE_BROWSER ?= require
test-all: tools ## Run every slice that has not passed yet, which takes hours; SLICE=PartOfName runs only those
	@$(RUN_TESTS) all $(SLICE)

.PHONY: test-results
test-results:
	@$(RUN_TESTS) results

.PHONY: test-slices
test-slices:
	@$(RUN_TESTS) list

.PHONY: test-rotation
test-rotation: tools
	@$(RUN_TESTS) rotate $$(git rev-list --count HEAD)

.PHONY: test-suite
test-suite: tools ## Run all tiers of some packages, except tests that have their own slice: SUITE=test/suites/etcd
	@$(RUN_TESTS) suite $(SUITE)

# --- Individual test suites

.PHONY: test-unit
test-unit: ## Run the main module's unit tests, without a cluster
	$(GO_TEST) -short -timeout 30m ./...

# The end-to-end tests use the same binary, which saves a run of the linker.
.PHONY: test-rules
test-rules:
	go build -o bin/world/ ./cmd/quorate
	bin/world/quorate policy test ./cel/rules/...

.PHONY: test-policy
test-policy: build ## Run the admission rules' test cases, with coverage and mutation testing
	bin/quorate policy test --coverage --mutate ./cel/rules/...

.PHONY: test-parity
test-parity:
	PARITY_PAIRS=$${PARITY_PAIRS:-200000} $(GO_TEST) -timeout 30m ./internal/testing/parity

# Go would spend most of its time on shortening inputs that are new, not wrong.
FUZZ := go test -run '^$$' -fuzztime $(FUZZTIME) -fuzzminimizetime 1x -fuzz

.PHONY: test-fuzz
test-fuzz:
	@echo '== fuzz: hostile admission reviews, $(FUZZTIME) twice'
	$(FUZZ) '^FuzzHandler$$' ./webhooks
	$(FUZZ) '^FuzzProduct$$' ./webhooks

# Without root or a package that nodes need, these tests say what is missing and pass.
# With QUORATE_NODES=require they fail.
.PHONY: test-nodes
test-nodes:
	cd test && go test -count=1 -v -timeout 60m ./suites/realnodes

.PHONY: test-talos
test-talos:
	cd test && QUORATE_NODES=require go test -count=1 -v -timeout 120m ./suites/realtalos

.PHONY: test-upgrade
test-upgrade:
	cd test && QUORATE_NODES=require $(GO_TEST) -count=1 -tags upgrade -timeout 180m -run 'Upgrade|Helm|Manual' ./suites/realnodes

# `make soak SOAK_FOR=10m QUORATE_CHAOS_SEED=1` repeats a run, and for how long.
SOAK_FOR ?= 1h

.PHONY: soak
soak: tools
	@echo '== soak: chaos for $(SOAK_FOR)'
	cd test && QUORATE_CHAOS_FOR=$(SOAK_FOR) go test -count=1 -v -timeout 0 -run '^TestChaos$$' ./suites/chaos

.PHONY: test-oldest test-newest
test-oldest: export QUORATE_TEST_KUBERNETES := $(OLDEST)
test-newest: export QUORATE_TEST_KUBERNETES := $(NEWEST)
test-oldest test-newest: tools
	cd test && $(GO_TEST) -count=1 -timeout 30m ./harness/cluster ./suites/admission ./suites/parity
	cd test && $(GO_TEST) -count=1 -timeout 30m -run '^Test(LeaderGoesLast|SelfLeave|LiveRestore)$$' \
		./suites/etcd ./suites/talosmachine ./suites/talosrestore

STORE_TESTS := Contract|ConditionOfAnUpload|SignedLinks|ObjectsAreLocked|OldVersionsComeBack|EncryptionByTheStore|CephWithObjectLock|FoldersAreApart|DownloadGoesOn|DownloadOfAnObjectThatChanges|SweepKeepsARunningUpload

.PHONY: test-minio test-garage test-seaweedfs test-ceph
test-minio test-garage test-seaweedfs test-ceph: test-%: tools
	@$(TOOLS) --store $* >/dev/null
	cd test && QUORATE_TEST_STORE=$* $(GO_TEST) -count=1 -p 1 -timeout 20m -run '^Test($(STORE_TESTS)|RestoreToATime|LiveRestore)$$' \
		./harness/s3 ./suites/etcd ./suites/talosrestore

.PHONY: test-crash
test-crash: tools
	@$(RUN_TESTS) all CrashMatrix

.PHONY: test-upkeep
test-upkeep:
	cd test && QUORATE_NODES=require go test -count=1 -v -tags upgrade -timeout 40m -run Upkeep ./suites/realnodes

.PHONY: test-outages
test-outages: tools test-disk-sets
	cd test && QUORATE_NODES=require go test -count=1 -v -tags crash -p 1 -parallel 10 -timeout 60m -run ShortOutages ./suites/etcd ./suites/realnodes

.PHONY: test-model
test-model: tools
	cd test && go test -count=1 -v -timeout 0 -run TestNewSeeds ./suites/model

.PHONY: test-disk-sets
test-disk-sets:
	QUORATE_DISK_SETS=1000 $(GO_TEST) -count=1 -timeout 30m ./internal/member/seed

.PHONY: test-histories
test-histories:
	go test -c -o bin/histories.test ./internal/backup/external
	@# Short processes, one for each core, take a third of the time that one process takes.
	cd internal/backup/external && seq 1 200 10000 | xargs -n 1 -P "$$(getconf _NPROCESSORS_ONLN)" sh -c \
		'QUORATE_HISTORIES=$$0-$$(($$0 + 199)) "$(CURDIR)/bin/histories.test" -test.timeout 10m -test.run "^TestSimulatedHistories$$"'

.PHONY: test-race
test-race:
	CGO_ENABLED=1 go test -race -skip '$(SKIP_WITH_RACE)' ./...

# These measure memory, of which the race detector needs several times as much.
SKIP_WITH_RACE = ^Test(Memory|LimitOfMemory)$$

.PHONY: test-race-backup
test-race-backup:
	CGO_ENABLED=1 go test -race -timeout 60m -skip '$(SKIP_WITH_RACE)' ./reconcilers/backup ./internal/backup/... ./internal/snapshot/...

.PHONY: bench-segments
bench-segments:
	QUORATE_BENCH_SEGMENTS=1 go test -count=1 -v -timeout 60m -run '^TestSegmentsBenchmark$$' ./internal/snapshot/changes

.PHONY: bench-snapshots
bench-snapshots:
	QUORATE_BENCH_SNAPSHOTS=1 go test -count=1 -v -timeout 20m -run '^TestSnapshotsBenchmark$$' ./internal/backup/engine

.PHONY: bench
bench: export QUORATE_TEST_KUBERNETES ?= $(NEWEST)
bench: ## Run the benchmarks against alternatives and write bin/bench.json; ONLY=regexp runs a subset
	cd test/benchmarks/runner && ONLY='$(ONLY)' go run .

# --- Checks

.PHONY: checklist
checklist:
	@$(call command,checklist)

.PHONY: mutants
mutants: export GOGC := 400
mutants:
	@$(call command,mutants) -count '$(or $(COUNT),20)' -seed '$(or $(SEED),0)' $(FOLDERS)

# VULNDB names the database: https://vuln.go.dev, a mirror or a folder (file://). The default is a pinned copy, which
# is a Go module, so that the scan works wherever the build does.
VULNDB ?=
PINNED_VULNDB := golang.org/x/vulndb@v0.0.0-20261105234957-e22db6528018

.PHONY: vulnerabilities
vulnerabilities: build
	@set -e; database='$(VULNDB)'; \
	if [ -z "$$database" ]; then \
		go mod download $(PINNED_VULNDB); \
		database=file://$$(go list -m -f '{{.Dir}}' $(PINNED_VULNDB))/data/osv; \
		go list -m -f 'The pinned database is of {{.Time.Format "2006-01-02"}}. For the current one, set VULNDB=https://vuln.go.dev.' $(PINNED_VULNDB); \
	fi; \
	for program in quorate quorate-guard quorate-guard-reader; do \
		echo "== $$program"; \
		go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 -db "$$database" -mode binary bin/$$program; \
	done

.PHONY: verify-generated
# The underscore hides the folder from the ./... of tests that run meanwhile.
verify-generated:
	@rm -rf bin/_verify
	@$(MAKE) generate OUT=bin/_verify
	@for path in $(GENERATED); do diff -ru "$$path" "bin/_verify/$$path" || { \
		echo "verify: $$path is not what the types and rules generate: run make generate" >&2; exit 1; }; done
	@for file in $$(cd bin/_verify && find manifests -name '*.yaml'); do diff -u "$$file" "bin/_verify/$$file" || { \
		echo "verify: $$file is not what manifests/chart gives: run make generate" >&2; exit 1; }; done
	@rm -rf bin/_verify

.PHONY: verify-format
verify-format:
	@unformatted=$$($(ALL_GO) | xargs gofmt -l) && test -z "$$unformatted" || { \
		echo "verify: not formatted by gofmt: $$unformatted" >&2; exit 1; }

.PHONY: verify-modules
verify-modules:
	@for module in $(MODULES) $(patsubst %/go.mod,%,$(filter-out test/tools/talos/%,$(wildcard test/tools/*/go.mod))); do (cd $$module && go mod tidy -diff) || { \
		echo "verify: go.mod or go.sum of $$module is not tidy" >&2; exit 1; }; done

# A path of one person's machine means nothing on another.
.PHONY: verify-paths
verify-paths:
	@! git grep -nIE '(^|[^[:alnum:]_.-])/(home|root|Users)/[[:alnum:]]' -- . ':!*go.sum' >&2 || { \
		echo 'verify: paths of one machine' >&2; exit 1; }

.PHONY: verify-vet
verify-vet:
	@for module in $(MODULES); do (cd $$module && go vet ./...) || exit 1; done

.PHONY: verify-lint
verify-lint:
	@test/lint/lint

# Without the optional checkers, so that every machine gets the same findings.
.PHONY: verify-workflows
verify-workflows:
	@dir=$$($(TOOLS) --actionlint) && "$$dir/actionlint" -shellcheck= -pyflakes= .github/workflows/*.yaml

# --- Other

.PHONY: clean
clean: ## Remove build output, except the control plane
	rm -rf bin/quorate bin/quorate-guard bin/quorate-guard-reader bin/kubectl-quorate bin/crd-base bin/_verify bin/ci bin/cmd bin/test-results bin/bench.json

.PHONY: help
help: ## Show this list
	@awk 'BEGIN { FS = ":.*## " } /^[a-z0-9-]+:.*## / { printf "make %-13s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))
	@printf '\ntest/README.md lists the other targets: more demos, single test suites, benchmarks and checks.\n'
