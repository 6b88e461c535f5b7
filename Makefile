# What people and CI do with this repository. `make help` lists it.

SHELL := /bin/sh
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory

# One set of flags for everything, the control plane's parts included: packages
# that several programs share are compiled once, and the result is reproducible.
# No debug tables: they double the time that linking a test takes.
# go test does not vet, since `make verify` does.
export CGO_ENABLED := 0
export GOFLAGS     := $(GOFLAGS) -trimpath -buildvcs=false -ldflags=-w -vet=off

# The compiler, the linter and tests with small heaps take a third less time when they
# collect garbage this rarely. Servers take more, so the end-to-end tests do without.
build image release generate verify test-unit test-parity test-tools test-policy test-fuzz: export GOGC := 400

# The version that bin/quorate reports: the same commit gives the same bytes.
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
OLDEST  := 1.34
# How long each of the two fuzzing steps of `make test` lasts.
# A count: a time that runs out in the middle of an input fails a run by itself
# (golang/go#75804, mended in Go 1.27).
FUZZTIME ?= 12000x
# `make bench ONLY=regexp` runs a part.
ONLY ?=
# Where `make generate` writes; `make verify` generates elsewhere and compares.
OUT ?= .

TOOLS     := go -C test/tools/build run .
MODULES   := . release test test/bench test/tools/build
ALL_GO    := git ls-files -co --exclude-standard '*.go'
CONDITION := manifests/chart/files/condition.cel
GENERATED := api/v1alpha1/zz_generated.deepcopy.go manifests/crd manifests/policy $(CONDITION)

##@ To see it

.PHONY: demo
demo: released-control-plane ## A real control plane, the gate in front of it, kubectl refused; fails if a verdict differs
	cd test && go run ./cmd/demo

.PHONY: demo-talos
demo-talos: released-control-plane ## Talos machines with real etcds: one is deleted, leaves etcd and is replaced; fails if an answer differs
	cd test && go run ./cmd/demo-talos

.PHONY: demo-nodes
demo-nodes: released-control-plane ## Installed as people do on real nodes with containers (Linux, root): grown, shrunk, a node lost and healed
	@$(TOOLS) --nodes --download >/dev/null
	cd test && go run ./cmd/demo-nodes

.PHONY: demo-recovery
demo-recovery: released-control-plane ## On real nodes too: two of three volumes are destroyed, and one command brings the quorum back
	@$(TOOLS) --nodes --download >/dev/null
	cd test && go run ./cmd/demo-nodes -recovery

.PHONY: demo-restore
demo-restore: tools ## A cluster restored by the controller in it: the API goes away and comes back; fails if an answer differs
	cd test && go run ./cmd/demo-restore

.PHONY: up
up: released-control-plane ## The same world, kept running, with things to try
	cd test && go run ./cmd/up

##@ To build it

.PHONY: build
build: ## bin/quorate, bin/quorate-guard and its reader, static and reproducible
	go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/quorate ./cmd/quorate
	go build -ldflags '-s -w' -o bin/ ./cmd/quorate-guard ./cmd/quorate-guard-reader
	@ln -sf quorate bin/kubectl-quorate

.PHONY: tools
tools: control-plane ## What the tests run: a control plane, etcd 3.5 to 3.7, an object store and Helm (what is there is reused)
	@$(TOOLS) --etcd all >/dev/null
	@$(TOOLS) --s3 >/dev/null
	@$(TOOLS) --helm >/dev/null

.PHONY: control-plane
control-plane:
	@$(TOOLS) >/dev/null

# For demonstrations: official binaries where they can be had, else as above.
# QUORATE_DOWNLOADS=off always builds.
.PHONY: released-control-plane
released-control-plane:
	@$(TOOLS) --download >/dev/null

.PHONY: control-plane-oldest
control-plane-oldest:
	@$(TOOLS) --version $(OLDEST) >/dev/null

# What a real node runs: containerd, kubelet, kube-proxy and so on.
.PHONY: tools-nodes
tools-nodes: tools
	@$(TOOLS) --nodes >/dev/null

.PHONY: image
image: ## The image and the manifests for this machine's kind of processor, in bin/release
	go -C release run . --version '$(VERSION)' --out '$(CURDIR)/bin/release' --platforms linux/$$(go env GOARCH)

.PHONY: release
release: ## All that somebody installs, in bin/release: images, archives of the CLI, chart, krew manifest, checksums
	go -C release run . --version '$(VERSION)' --out '$(CURDIR)/bin/release'

.PHONY: generate
generate: ## Deep copies, CRDs and policies from the Go types and the rule files; what kubectl installs from the chart
	@mkdir -p $(OUT)/api/v1alpha1
	@rm -rf $(OUT)/bin/crd-base
	go tool controller-gen object paths=./api/v1alpha1 output:object:dir=$(OUT)/api/v1alpha1
	go tool controller-gen crd paths=./api/v1alpha1 output:crd:dir=$(OUT)/bin/crd-base
	go run ./cmd/quorate policy generate --crds $(OUT)/bin/crd-base --crd-out $(OUT)/manifests/crd --vap-out $(OUT)/manifests/policy \
		--condition-out $(OUT)/$(CONDITION) ./cel/rules
	manifests/render.sh $(OUT)

.PHONY: screenshots
screenshots: tools ## The console's pages in bin/screenshots, and those that docs/console.md shows (needs chromium and npm)
	@mkdir -p bin/screenshots docs/console
	cd test && QUORATE_BROWSER=require QUORATE_SCREENSHOTS='$(CURDIR)/bin/screenshots' $(E2E) -v -run '^Test(Pages|Changes|Console)$$' ./console ./restored
	cd bin/screenshots && cp clusters.png cluster.png scale.png plan.png operation.png ../../docs/console

##@ To test it

# Real nodes wait most of the time, so the tests that only compute run beside them.
.PHONY: test
test: build tools ## Every test; those on real nodes where root and the packages are there
	@nice $(MAKE) test-unit test-parity test-tools test-policy test-fuzz & \
		code=0; $(MAKE) test-nodes || code=1; wait $$! || code=1; $(MAKE) test-e2e && exit $$code

.PHONY: test-unit
test-unit: ## The product's own module, without a cluster
	@echo '== unit: every package of the product'
	go test -timeout 30m $$(go list ./... | grep -v /cel/parity)

.PHONY: test-parity
test-parity: ## 200,000 generated pairs of objects, judged alike by CRD rules, webhook and policies
	@echo '== parity: CRD rules, webhook and policies over 200,000 generated pairs'
	go test -v -timeout 30m ./cel/parity

.PHONY: test-tools
test-tools: ## What builds the control plane, compares releases and makes them
	@echo '== tools: what builds the control plane, compares releases and makes them'
	cd test/tools/build && go test ./...
	cd test/lint/apidiff && go test ./...
	cd release && go test -count=1 -timeout 30m ./...

.PHONY: test-policy
test-policy: build ## The rules' own cases, with coverage and mutation
	@echo '== policy: cases, coverage and mutation of the rules'
	bin/quorate policy test --coverage --mutate ./cel/rules/...

# Go would spend most of its time on shortening inputs that are new, not wrong.
FUZZ := go test -run '^$$' -fuzztime $(FUZZTIME) -fuzzminimizetime 1x -fuzz

.PHONY: test-fuzz
test-fuzz: ## Hostile admission reviews, FUZZTIME (12000x) twice: the envelope, and the rules behind it
	@echo '== fuzz: hostile admission reviews, $(FUZZTIME) twice'
	$(FUZZ) '^FuzzHandler$$' ./webhooks
	$(FUZZ) '^FuzzProduct$$' ./webhooks

# Three packages at a time: each runs a control plane of its own, on addresses that it
# claims, and waits more than it works.
E2E := GOGC=400 go test -exec 'env -u GOGC' -count=1 -p 3 -parallel 4 -timeout 45m

.PHONY: test-e2e
test-e2e: tools ## The test module: real control planes
	@echo '== e2e: against a real control plane'
	@# The long ones first; etcds and machines, which work most, follow each other.
	cd test && $(E2E) ./etcds ./restored ./talos ./recovered ./machines ./guarded $$(go list ./... | grep -v '/test/nodes$$')
	@for program in chromium npm; do command -v $$program >/dev/null || echo "Left out, for this machine lacks $$program: the console's tests in a browser"; done

# They install nothing and never ask for root: where something is missing they are left
# out, and the last line says what was missing. With QUORATE_NODES=require they fail.
.PHONY: test-nodes
test-nodes: ## What people do, on real nodes: containerd, kubelet, kube-proxy, DNS (Linux, root)
	@echo '== nodes: what people do, on real nodes'
	@rm -f bin/nodes-missing.txt
	cd test && go test -count=1 -v -timeout 30m ./nodes
	@if test -s bin/nodes-missing.txt; then echo 'Left out, for this machine lacks what real nodes take:'; cat bin/nodes-missing.txt; fi

.PHONY: test-upgrade
test-upgrade: ## On real nodes too, and longer: from the released version to this one, from kubectl to Helm, and docs/install.md line by line
	@echo '== upgrade: from the released version to this one'
	cd test && QUORATE_NODES=require go test -count=1 -v -tags upgrade -timeout 30m -run 'Upgrade|Helm|Manual' ./nodes

# `make soak SOAK_FOR=10m QUORATE_CHAOS_SEED=1` repeats a run, and for how long.
SOAK_FOR ?= 1h

.PHONY: soak
soak: tools ## An Etcd walked at random for SOAK_FOR (1h) while members, manager and API server are killed
	@echo '== soak: chaos for $(SOAK_FOR)'
	cd test && QUORATE_CHAOS_FOR=$(SOAK_FOR) go test -count=1 -v -timeout 0 -run '^TestChaos$$' ./chaos

.PHONY: test-oldest
test-oldest: control-plane-oldest ## The gate's end-to-end tests on the oldest supported Kubernetes (1.34)
	@echo '== oldest: the gate against Kubernetes $(OLDEST)'
	cd test && QUORATE_TEST_KUBERNETES=$(OLDEST) $(E2E) ./cluster ./e2e/... ./parity

.PHONY: test-crash
test-crash: tools ## The crash matrix: controllers die before and after each of their calls, as an Etcd shrinks, is upgraded or recovered, a Talos machine leaves and a cluster is restored
	@echo '== crash: the controllers die at each of their calls'
	cd test && go test -count=1 -v -tags crash -p 1 -parallel 4 -timeout 120m -run CrashMatrix ./etcds ./machines
	@echo '== crash: managers, pods, nodes and the store, in the middle of live restores'
	cd test && go test -count=1 -v -tags crash -timeout 120m -run CrashMatrix ./restored

.PHONY: test-upkeep
test-upkeep: ## On real nodes: etcd from 3.5 to 3.7 and one back, defragmenting and growing volumes, with the pauses of a writer
	cd test && QUORATE_NODES=require go test -count=1 -v -tags upgrade -timeout 40m -run Upkeep ./nodes

.PHONY: test-outages
test-outages: tools ## No recovery in 100 short outages, nor in 10 on real nodes; the right survivor out of 1,000 sets of disks
	QUORATE_DISK_SETS=1000 go test -count=1 -timeout 30m ./internal/seed
	cd test && QUORATE_NODES=require go test -count=1 -v -tags crash -p 1 -parallel 10 -timeout 60m -run ShortOutages ./etcds ./nodes

.PHONY: test-race
test-race: ## The product's own module under the race detector (needs a C compiler)
	CGO_ENABLED=1 go test -race ./...

.PHONY: bench
bench: ## Measure against what others offer; writes bin/bench.json (ONLY=regexp runs a part)
	cd test/bench && ONLY='$(ONLY)' go run .

##@ To hold it to its word

.PHONY: checklist
checklist: ## Each behaviour of docs/behaviours.md with its tests
	go run ./internal/checklist/cmd

# Not a part of verify, which asks no other host. VULNDB may name a mirror or a folder (file://).
VULNDB ?= https://vuln.go.dev

.PHONY: vulnerabilities
vulnerabilities: build ## The programs against Go's database of known vulnerabilities
	@for program in quorate quorate-guard quorate-guard-reader; do \
		go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 -db '$(VULNDB)' -mode binary bin/$$program || exit 1; done

.PHONY: verify
verify: verify-generated verify-format verify-modules verify-paths verify-vet verify-lint verify-api ## Generated files, format, modules, vet, lint, and that what others import still fits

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
	@for module in $(MODULES) $(patsubst %/go.mod,%,$(wildcard test/tools/*/go.mod test/lint/*/go.mod)); do (cd $$module && go mod tidy -diff) || { \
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

.PHONY: verify-api
verify-api:
	@test/lint/api

##@ Otherwise

.PHONY: clean
clean: ## Remove what was built, but for the control plane
	rm -rf bin/quorate bin/quorate-guard bin/quorate-guard-reader bin/kubectl-quorate bin/crd-base bin/_verify bin/ci bin/bench.json

.PHONY: help
help: ## This list
	@awk 'BEGIN { FS = ":.*## " } \
		/^##@ / { printf "\n%s\n", substr($$0, 5) } \
		/^[a-z0-9-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))
