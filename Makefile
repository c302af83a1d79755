# Targets for building, testing and benchmarking. Run `make help` to list them.

export GOTOOLCHAIN := auto
# The program, the tools and the tests use the same flags, so that Go compiles each package once.
# They are all linked without debug information, so the compiler need not generate it.
export GOFLAGS := $(sort $(shell go env GOFLAGS 2>/dev/null) -trimpath -gcflags=all=-dwarf=false)
export CGO_ENABLED := 0
export PATH := $(CURDIR)/bin/tools:$(PATH)

SHELL   := bash
HEAD    := $(shell git rev-parse --short=12 HEAD 2>/dev/null)
RELEASE := $(shell sed -n 's/^const Release = "\(.*\)"/\1/p' internal/leaf/buildinfo/version.go)
VERSION := $(or $(shell git describe --tags --exact-match --match 'v*' --dirty 2>/dev/null | sed 's/^v//'),$(RELEASE)$(HEAD:%=+%))
LDFLAGS := -s -w -X main.version=$(VERSION)
BIN     := bin/brigade
TOOLS   := bin/tools
# golangci-lint caches the absolute paths of its findings. In another checkout, they would escape the exclusions.
LINT_CACHE := $(CURDIR)/bin/lint-cache
FIGURES := ^TestFigure
comma   := ,
# The release whose package api/client must keep its names (0.11.0).
API_BASES := 145482f03ae677989dd46e14ce3ee0aa31918402
# Except in CI, the slower suites also work without npm.
HAVE_NPM = $(or $(filter true,$(CI)),$(shell command -v npm))
# These programs come only from conda-forge. Without micromamba, their tests are skipped.
HAVE_CONDA = $(shell command -v micromamba)
RELEASE_TOOLS := $(TOOLS)/syft $(TOOLS)/cosign
CORE_TOOLS := $(addprefix $(TOOLS)/,gotestsum versitygw minio)
INTEGRATION_TOOLS = $(CORE_TOOLS) $(TOOLS)/fake-gcs-server \
  $(if $(HAVE_CONDA),$(addprefix $(TOOLS)/,garage helm mc minio-2023 rclone-serve)) $(if $(HAVE_NPM),$(TOOLS)/azurite-blob sdks)
NIGHTLY_TOOLS = $(TOOLS)/nfpm $(if $(HAVE_CONDA),$(RELEASE_TOOLS) $(addprefix $(TOOLS)/,minio-2024 weed kubectl kube-apiserver etcd))

# The property tests take their seed from TEST_SEED, like all others. AWS_CA_BUNDLE would be parsed every
# time a store is opened; the TLS tests provide their own.
TEST_ENV = env -u AWS_CA_BUNDLE RAPID_SEED=$${RAPID_SEED:-$$(cksum <<<"$$TEST_SEED" | cut -d ' ' -f 1)}
# Many tests wait, so more run at once than there are cores. go vet belongs to make lint.
CORES = $$(getconf _NPROCESSORS_ONLN)
# Most tests have small heaps, so with the default GOGC they would collect garbage many times a second.
MAIN_SUITE = GOGC=400 BRIGADE_BIN="$$PWD/$(TEST_BIN)" go test -vet=off -p $$(($(CORES) + 2)) -parallel $$(($(CORES) + 4))
# The program is linked once, for all packages that run it.
TEST_BIN := bin/test/brigade
# With ./..., go test would also compile the packages that only the slower suites use.
TESTED = $$(go list -e -find -f '{{if or .TestGoFiles .XTestGoFiles .Error}}{{.ImportPath}}{{end}}' ./...)
# These take the longest. They start first, so that the others fill their idle time.
SLOWEST := ./test/released ./test/smoke ./transfer ./scheduler
ALL_TAGS := integration,nightly

# A tool is rebuilt only when the file that pins its version changes.
tool_build = GOGC=400 GOMEMLIMIT=1GiB go -C $(1) build -ldflags='-s -w' -o $(CURDIR)/$(TOOLS)/ $(2)
tool_install = { echo "building $(1) (once; up to five minutes)"; GOBIN=$(CURDIR)/$(TOOLS) go install -ldflags='-s -w' $(1); }

.DEFAULT_GOAL := help
.NOTPARALLEL:
.PHONY: help build man docs golden manifest packages tutorial demo test test-core test-integration test-race test-all test-nightly test-race-all quick chaos clusters limits oracle operators lines balance liveness swarm soak watch planted mutate conformance live race moto lint bench figures released tools clean go-check cross apidiff sdks

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z][a-z-]*:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

go-check:
	@test/setup.sh go

build: go-check ## build bin/brigade, a static binary
	go build -ldflags='$(LDFLAGS)' -o $(BIN) ./cmd/brigade

man: build ## generate the man pages in dist/man
	@$(BIN) man dist/man

docs: go-check ## regenerate the reference pages and the table of stores in docs/
	go test -vet=off -count 1 -run 'TestReferenceMatchesTheCode|TestStoresTable' ./cmd/internal/tree -update

golden: go-check ## rewrite the golden files, which hold the wording of results and of converted job files
	go test -vet=off -count 1 -run 'TestWording|Golden' ./cmd/internal/tree ./conf/ossimport ./conf/osstransfer -update

manifest: go-check $(if $(HAVE_CONDA),$(TOOLS)/helm) ## regenerate deploy/kubernetes.yaml from the Helm chart
	go test -tags $(ALL_TAGS) -vet=off -count 1 -run TestManifestMatchesTheChart ./test/install -record

packages: go-check $(TOOLS)/nfpm $(if $(HAVE_CONDA),$(RELEASE_TOOLS)) ## build the archives, packages, container image and SBOMs in dist/, and sign their checksums with SIGNING_KEY
	@echo "building for six platforms; the first build takes ten minutes or more"
	@GOGC=400 GOMEMLIMIT=1GiB go run ./tools/packages -version '$(VERSION)' -nfpm $(TOOLS)/nfpm -key '$(SIGNING_KEY)' -out dist

# Less garbage collection makes the compiler faster without changing its output. The standard library
# is compiled while the dependencies are downloaded.
tutorial: go-check ## build bin/brigade, and bin/demo, which has the servers for docs/getting-started.md
	@echo "building brigade and the demo; the first build takes a few minutes"
	@export GOGC=400 GOMEMLIMIT=1GiB; go build net/http & go list -deps ./cmd/brigade ./tools/demo >/dev/null; wait; \
	  go build -ldflags='$(LDFLAGS)' -o bin/ ./cmd/brigade ./tools/demo

demo: tutorial ## copy Go's source tree with a local cluster while a node joins and the leader is killed
	@bin/demo -brigade $(BIN) -out demo-out

# The build tags integration and nightly select the slower suites; see test/README.md. Compiling first
# keeps the compiler from competing with the tests, and lets it collect less garbage.
test: go-check ## run the main suite, which is go test ./... and needs only Go
	@echo "compiling the tests; the first time takes a few minutes"
	@export GOGC=400 GOMEMLIMIT=1GiB; go build net/http & go list -deps ./cmd/brigade >/dev/null; wait; \
	  go list -test -export $(TESTED) >/dev/null && go run ./test/binary/build $(TEST_BIN) && echo "compiling took $$SECONDS s"
	@$(TEST_ENV) $(MAIN_SUITE) -count=1 $(TESTFLAGS) $(SLOWEST) $(TESTED)

quick: go-check ## like make test, but reuse the results of the packages that have not changed
	@go run ./test/binary/build $(TEST_BIN)
	@$(TEST_ENV) $(MAIN_SUITE) $(SLOWEST) $(TESTED)

test-core: go-check $(CORE_TOOLS) ## run the integration tests that CI runs, which test/core.txt lists
	@$(TEST_ENV) test/suite.sh core

test-integration: go-check $(INTEGRATION_TOOLS) ## run all integration tests, with real servers, namespaces and the browser
	@$(TEST_ENV) test/suite.sh integration

test-race: go-check $(TOOLS)/gotestsum ## run the unit tests of the concurrent packages with the race detector
	@$(TEST_ENV) test/suite.sh race

test-all: test-nightly test-race-all packages ## run every test that this machine supports, and build the packages for all platforms

test-nightly: go-check $(INTEGRATION_TOOLS) $(NIGHTLY_TOOLS)
	@$(TEST_ENV) test/suite.sh nightly

test-race-all: go-check $(INTEGRATION_TOOLS)
	@$(TEST_ENV) test/suite.sh race-all

race: go-check $(TOOLS)/versitygw $(TOOLS)/fake-gcs-server $(TOOLS)/azurite-blob ## run the end-to-end and cluster tests with the race detector
	CGO_ENABLED=1 go test -tags integration -race -p 2 -timeout 60m ./test/...

chaos: build $(TOOLS)/versitygw ## inject random faults into a cluster for MINUTES (default 10), using SEED (default: the time); needs root
	CHAOS_SEED=$(SEED) CHAOS_MINUTES=$(or $(MINUTES),10) BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags $(ALL_TAGS) -count 1 -v -timeout 0 -run 'TestChaos|TestPowerLoss' ./test/chaos

clusters: build $(TOOLS)/versitygw ## run the long cluster tests, which kill, suspend, stop and add nodes
	BRIGADE_CHAOS=1 BRIGADE_FIGURES=1 BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags $(ALL_TAGS) -count 1 -v -timeout 1h ./test/cluster

limits: build ## measure how three nodes enforce rate limits and respond to a throttling server
	BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags $(ALL_TAGS),figures -count 1 -v -timeout 1h -run Measured ./test/cluster

oracle: go-check $(TOOLS)/versitygw ## run N random fault sequences (default 100), starting at SEED (default: the time)
	ORACLE_SEED=$(SEED) ORACLE_N=$(or $(N),100) go test -tags $(ALL_TAGS) -count 1 -timeout 2h -v -p 1 -run Sequences ./test/oracle/play ./test/oracle/buckets

operators: go-check ## run N random sequences of operators' actions of each kind (default 200), starting at SEED (default: the time)
	OPERATORS_SEED=$(or $(SEED),$$(date +%s)) OPERATORS_N=$(or $(N),200) go test -tags $(ALL_TAGS) -count 1 -timeout 0 -v ./test/operators

lines: go-check $(addprefix $(TOOLS)/,minio mc rclone-serve) ## compare N (2000) random command lines with rclone, aws-cli and mc, starting at SEED (default: the time)
	LINES_SEED="$(or $(SEED),$$(date +%s))" LINES_N=$(or $(N),2000) go test -tags integration -count 1 -timeout 0 -v -run TestGeneratedLines ./test/rclone

balance: go-check ## simulate N (500) random jobs on clusters of uneven nodes, from SEED (1), and count those that end late
	BALANCE_SEED=$(SEED) BALANCE_N=$(or $(N),500) go test -tags $(ALL_TAGS) -count 1 -timeout 0 -v -run TestBalanceOfRandomJobs ./scheduler

liveness: go-check ## simulate days of a shared cluster under faults, and check that work finishes, for SEEDS (500) seeds or only SEED
	LIVENESS_SEED=$(or $(SEED),1) LIVENESS_SEEDS=$(or $(SEEDS),$(if $(SEED),1,500)) go test -tags $(ALL_TAGS) -count 1 -timeout 0 $(if $(SEED),-v) -run TestHeavyWorkFinishes ./test/liveness

swarm: go-check ## simulate a year of membership changes, and a cluster of NODES (1000) with JOBS (100), MILLIONS of objects (1000) and a BANDWIDTH limit (none)
	BRIGADE_SWARM_BANDWIDTH=$(BANDWIDTH) BRIGADE_SWARM="$(or $(NODES),1000) $(or $(JOBS),100) $(or $(MILLIONS),1000)" go test -tags $(ALL_TAGS) -count 1 -timeout 2h -v -run 'TestSwarm|TestYearOfMembership' ./scheduler ./cluster

soak: build ## take OBJECTS synthetic objects (default 10000000) of BYTES (16) through a copy, a second pass, a check and reports on three nodes; KILL=1 kills the leader
	SOAK_BYTES=$(BYTES) SOAK_KILL=$(KILL) SOAK_OBJECTS=$(or $(OBJECTS),10000000) BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags $(ALL_TAGS),figures -count 1 -v -timeout 0 -run TestSoak ./test/cluster

watch: build $(TOOLS)/minio ## measure continuous sync from MinIO with WATCH_OBJECTS (default 200000) and 200 changes per second for WATCH_MINUTES (default 30)
	scratch=$$(mktemp -d -p "$${TMPDIR:-/dev/shm}") && trap 'rm -rf "$$scratch"' EXIT && \
	  BRIGADE_SCRATCH=$$scratch BRIGADE_MINIO=$(CURDIR)/$(TOOLS)/minio BRIGADE_BIN=$(CURDIR)/$(BIN) \
	  go test -tags $(ALL_TAGS),figures -count 1 -v -timeout 0 -run TestFigureWatch ./test/watch

planted: go-check $(TOOLS)/versitygw ## plant BUGS (default: all) and check that the tests find each within ten minutes; needs root
	go run ./tools/planted -seed $(or $(SEED),1) $(BUGS)

mutate: go-check ## drop or negate N (100; 0 for all) random terms in the safety code or in FILES, using SEED (default: the time), and list those that the quick tests miss
	@$(TEST_ENV) go run ./tools/mutate -n $(or $(N),100) $(SEED:%=-seed %) $(FILES)

conformance: go-check $(TOOLS)/versitygw $(TOOLS)/minio $(TOOLS)/fake-gcs-server $(TOOLS)/azurite-blob ## run the conformance suite for every provider and print the results as a table
	@rm -f conformance.jsonl
	BRIGADE_CONFORMANCE=$(CURDIR)/conformance.jsonl go test -tags $(ALL_TAGS) -count 1 -run 'Conformance' ./transfer/store/...
	@go run ./tools/conformance conformance.jsonl

live: go-check ## run the conformance suite against real buckets set in BRIGADE_LIVE_S3 and so on; see test/live.md
	go test -tags $(ALL_TAGS),live -count 1 -timeout 1h -run TestLive -v ./test/matrix

moto: go-check ## test SQS events against moto; needs moto_server on PATH or in BRIGADE_MOTO
	go test -tags $(ALL_TAGS),moto -count 1 -run Moto -v ./test/feeds

lint: go-check $(TOOLS)/golangci-lint $(TOOLS)/actionlint sdks cross apidiff ## check formatting, vet, linters, go.mod, Go API compatibility and the other platforms' code
	@bad=$$(git ls-files '*.go' | xargs -r gofmt -l); test -z "$$bad" || { echo "gofmt would change:"; echo "$$bad"; exit 1; }
	GOGC=400 GOMEMLIMIT=6GiB GOLANGCI_LINT_CACHE=$(LINT_CACHE) $(TOOLS)/golangci-lint run ./...
	bin/tools/sdks/node_modules/.bin/tsc -p test/clients
	$(TOOLS)/actionlint
	shellcheck .ci/run deploy/haproxy/haproxy-switch* deploy/oldtools/*.sh test/*.sh test/nas/*.sh
	pyflakes3 deploy/oldtools/ts.py
	mypy --strict --cache-dir /dev/null deploy/oldtools/ts.py
	go mod tidy -diff

apidiff: go-check $(TOOLS)/apidiff
	test/apidiff.sh $(API_BASES)

cross: go-check ## type-check the program for Windows, macOS and Arm
	GOGC=400 go run ./tools/crosscheck ./cmd/brigade linux/arm64 windows/amd64 darwin/arm64

bench: build $(if $(BASELINE),,$(TOOLS)/rclone) ## compare with the previous release, rclone and other tools on PATH, and update the docs; or compare with the brigade binary BASELINE; ARGS holds flags
	go build -o bin/bench ./tools/bench
	bin/bench -brigade $(BIN) $(if $(BASELINE),-previous '$(BASELINE)' -programs brigade$(comma)previous) $(ARGS)

figures: build $(if $(filter ^TestFigure,$(FIGURES)),bench) $(TOOLS)/versitygw $(TOOLS)/gotestsum ## check the performance targets with the release binary; prints a table and writes figures/figures.json
	$(if $(filter ^TestFigure,$(FIGURES)),BRIGADE_BIN=$(CURDIR)/$(BIN) $(TEST_ENV) test/suite.sh figures)
	go test -c -tags $(ALL_TAGS),figures -o bin/e2e.test ./test/e2e
	cd test/e2e && BRIGADE_FIGURES=1 BRIGADE_BIN=$(CURDIR)/$(BIN) ../../bin/e2e.test -test.run '$(FIGURES)' -test.v -test.timeout 3h

released: go-check $(TOOLS)/versitygw $(TOOLS)/minio ## record the interfaces and stored data of the release at COMMIT for compatibility tests; needs root
	@go run ./test/released/make -commit '$(COMMIT)'

tools: go-check $(INTEGRATION_TOOLS) $(NIGHTLY_TOOLS) $(addprefix $(TOOLS)/,golangci-lint actionlint apidiff rclone) ## build the pinned tools for tests, linting and benchmarks

$(TOOLS)/versitygw: test/tools/go.mod test/tools/go.sum
	@echo "building versitygw, the S3 server for tests (once; a minute or two)"
	@$(call tool_build,test/tools,github.com/versity/versitygw/cmd/versitygw)
	@touch $@

$(TOOLS)/gotestsum: test/tools/gotestsum/go.mod test/tools/gotestsum/go.sum
	@echo "building gotestsum, which summarizes the slower suites (once; a few seconds)"
	@$(call tool_build,test/tools/gotestsum,gotest.tools/gotestsum)
	@touch $@

$(TOOLS)/nfpm: test/tools/nfpm/go.mod test/tools/nfpm/go.sum
	@echo "building nfpm, which builds Linux packages (once; a minute)"
	@$(call tool_build,test/tools/nfpm,github.com/goreleaser/nfpm/v2/cmd/nfpm)
	@touch $@

$(TOOLS)/fake-gcs-server: test/tools/fakegcs/go.mod test/tools/fakegcs/go.sum
	@echo "building fake-gcs-server, the Google Cloud Storage server for tests (once; a minute)"
	@$(call tool_build,test/tools/fakegcs,github.com/fsouza/fake-gcs-server)
	@touch $@

sdks:
	@test/setup.sh npm sdks

$(TOOLS)/azurite-blob: test/tools/azurite/package.json test/tools/azurite/package-lock.json
	@test/setup.sh npm azurite
	@printf '#!/bin/sh\nexec node "$$(dirname "$$0")/azurite/node_modules/azurite/dist/src/blob/main.js" "$$@"\n' > $@
	@chmod +x $@

$(TOOLS)/golangci-lint:
	@test/setup.sh conda golangci-lint=2.12.2 golangci-lint || \
	  $(call tool_install,github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2)

$(TOOLS)/actionlint:
	@test/setup.sh conda actionlint=1.7.12 actionlint || $(call tool_install,github.com/rhysd/actionlint/cmd/actionlint@v1.7.12)

$(TOOLS)/apidiff: test/tools/apidiff/go.mod test/tools/apidiff/go.sum
	@echo "building apidiff (once; a few seconds)"
	@$(call tool_build,test/tools/apidiff,golang.org/x/exp/cmd/apidiff)
	@touch $@

$(TOOLS)/rclone: test/tools/rclone/go.mod test/tools/rclone/go.sum
	@echo "building rclone for the benchmark (once; two or three minutes)"
	@$(call tool_build,test/tools/rclone,github.com/rclone/rclone)
	@touch $@

$(TOOLS)/minio: test/tools/minio/go.mod test/tools/minio/go.sum
	@test/setup.sh conda minio-server=2025.01.20.14.49.07 minio || { \
	  echo "building MinIO, a second S3 server for tests (once; three to five minutes)"; \
	  $(call tool_build,test/tools/minio,github.com/minio/minio); }
	@touch $@

$(TOOLS)/minio-2023:
	@test/setup.sh conda minio-server=2023.08.23.10.07.06 minio minio-2023

$(TOOLS)/minio-2024:
	@test/setup.sh conda minio-server=2024.02.06.21.36.22 minio minio-2024

$(TOOLS)/garage:
	@test/setup.sh conda garage=2.2.0 garage

$(TOOLS)/weed:
	@test/setup.sh conda seaweedfs=4.18 weed

$(TOOLS)/rclone-serve:
	@test/setup.sh conda rclone=1.73.3 rclone rclone-serve

$(TOOLS)/mc:
	@test/setup.sh conda minio-client=2025.08.13.08.35.41 mc

$(TOOLS)/helm:
	@test/setup.sh conda kubernetes-helm=4.2.0 helm

$(TOOLS)/kubectl:
	@test/setup.sh conda kubernetes-client=1.34.3 kubectl

$(TOOLS)/kube-apiserver:
	@test/setup.sh conda kubernetes-server=1.34.3 kube-apiserver

$(TOOLS)/etcd:
	@test/setup.sh conda etcd=3.4.16 etcd

$(TOOLS)/cosign:
	@test/setup.sh conda cosign=3.0.4 cosign

$(TOOLS)/syft:
	@test/setup.sh conda syft=1.44.0 syft

clean: ## remove all generated files
	rm -rf bin demo-out dist figures conformance.jsonl
