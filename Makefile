# Targets for building, testing and benchmarking. Run `make help` to list them.

export GOTOOLCHAIN := auto
# The program, the tools and the tests use the same flags, so that Go compiles each package once.
# They are all linked without debug information, so the compiler need not generate it.
export GOFLAGS := $(sort $(shell go env GOFLAGS 2>/dev/null) -trimpath -gcflags=all=-dwarf=false)
export CGO_ENABLED := 0
export PATH := $(CURDIR)/bin/tools:$(PATH)

SHELL   := bash
HEAD    := $(shell git rev-parse --short=12 HEAD 2>/dev/null)
RELEASE := $(shell sed -n 's/^const Release = "\(.*\)"/\1/p' internal/buildinfo/version.go)
VERSION := $(or $(shell git describe --tags --exact-match --match 'v*' --dirty 2>/dev/null | sed 's/^v//'),$(RELEASE)$(HEAD:%=+%))
LDFLAGS := -s -w -X main.version=$(VERSION)
BIN     := bin/brigade
TOOLS   := bin/tools
FIGURES := ^TestFigure
TIMES   := bin/test-times
comma   := ,
# The release whose exported Go names must keep compiling (0.5.0).
API_BASE := 574b61caaf51210e9fe8ce3428ea03bbb5da04b4
# go vet runs in make lint instead. AWS_CA_BUNDLE is unset because the bundle would be parsed every
# time a store is opened; the TLS tests provide their own.
TEST    := env -u AWS_CA_BUNDLE go run ./tools/times -file $(TIMES) -- -vet=off
# These tests run the program as child processes. The race detector would only slow them down, and
# other packages already test the same code with it. make race runs them with the race detector.
DRIVERS := ./test/chaos ./test/cluster ./test/deploy ./test/e2e ./test/histories ./test/install ./test/matrix ./test/oracle/buckets ./test/oracle/play ./test/rclone ./test/released ./test/watch
# Packages that start no goroutines, and CPU-bound tests named TestHeavy..., most of which run in
# simulated time. The race detector would make them up to 30 times slower.
SERIAL  := ./cmd/internal/tree/allocs ./conf/... ./fsm ./notify ./tally ./transfer/listformat
HEAVY   := ^TestHeavy
# CRC-64 is the only checksum that is not written in assembly. The race detector would check every byte and every table lookup.
RACE    := -race -gcflags=hash/crc64=-race=false
# Except in CI, make test also works without a C compiler or npm.
HAVE_CC  = $(or $(filter true,$(CI)),$(shell printf '\043include <stdlib.h>\n' | $$(go env CC) -E - >/dev/null 2>&1 && echo yes))
HAVE_NPM = $(or $(filter true,$(CI)),$(shell command -v npm))

# A tool is rebuilt only when the file that pins its version changes.
tool_build = go -C $(1) build -ldflags='-s -w' -o $(CURDIR)/$(TOOLS)/ $(2)

.DEFAULT_GOAL := help
.PHONY: help build man docs packages demo test quick chaos clusters limits oracle swarm soak watch planted conformance live race minio moto lint bench figures released tools clean go-check cross apidiff sdks

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z][a-z-]*:.*## / {printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

go-check:
	@test/setup.sh go

build: go-check ## build bin/brigade, a static binary
	go build -ldflags='$(LDFLAGS)' -o $(BIN) ./cmd/brigade

man: build ## generate the man pages in dist/man
	@$(BIN) man dist/man

docs: go-check ## regenerate the reference pages and the table of stores in docs/
	go test -vet=off -count 1 -run 'TestReferenceMatchesTheCode|TestStoresTable' ./cmd/internal/tree ./cmd/internal/tree/reference -update

packages: go-check $(TOOLS)/nfpm ## build the release archives, Debian and Red Hat packages and container image in dist/
	@echo "building for six platforms; the first build takes ten minutes or more"
	@go run ./tools/packages -version '$(VERSION)' -nfpm $(TOOLS)/nfpm -out dist

# Less garbage collection makes the compiler faster without changing its output. The standard library
# is compiled while the dependencies are downloaded.
demo: go-check ## copy Go's source tree with a local cluster while a node joins and the leader is killed
	@echo "building brigade and the demo; the first build takes a minute or two"
	@export GOGC=400 GOMEMLIMIT=1GiB; go build net/http & go list -deps ./cmd/brigade ./tools/demo >/dev/null; wait; \
	  go build -ldflags='$(LDFLAGS)' -o bin/ ./cmd/brigade ./tools/demo
	@bin/demo -brigade $(BIN) -out demo-out

test: go-check ## run all tests that this machine supports, and list the skipped ones
	@$(MAKE) --no-print-directory $(TOOLS)/versitygw $(TOOLS)/fake-gcs-server $(TOOLS)/nfpm $(if $(HAVE_NPM),$(TOOLS)/azurite-blob sdks)
	@rm -f $(TIMES)
	@$(MAKE) --no-print-directory -j 2 -k test-driving test-computing test-packages; status=$$?; \
	  go run ./tools/times -file $(TIMES) -slowest 20 $(if $(HAVE_CC),,-missing 'the race detector (packages gcc and libc6-dev)'); exit $$status

quick: go-check ## run the tests that need no server, binary or node (about a minute)
	@env -u AWS_CA_BUNDLE go test -vet=off -short -timeout 5m -skip '$(HEAVY)' $$(go list -test -f '{{.ImportPath}} {{join .Deps " "}}' ./... | \
	  awk '$$1 ~ /\.test$$/ && $$1 !~ /\/(allocs|cluster|commit)\.test$$/ && !/brigade\/test\/(servers|binary|netlab)|treetest/ {sub(/\.test$$/, "", $$1); print $$1}')

# make test runs two of these at a time, and continues if one fails. test-driving mostly waits, whereas
# the other two are CPU-bound.
.PHONY: test-driving test-packages test-computing
# The program is linked once, into a directory that other users can read. -count 1 disables Go's test
# cache, which cannot detect changes to that binary.
test-driving:
	dir=$$(mktemp -d) && scratch=$$(go run ./tools/scratch) && trap 'rm -rf "$$dir" "$$scratch"' EXIT && chmod 755 "$$dir" "$$scratch" && \
	  go build -ldflags=-w -o "$$dir/brigade" ./cmd/brigade && \
	  BRIGADE_SCRATCH=$$scratch BRIGADE_BIN=$${BRIGADE_BIN:-$$dir/brigade} $(TEST) -count 1 -p 2 -timeout 45m $(DRIVERS)

test-packages:
	$(if $(HAVE_CC),CGO_ENABLED=1) $(TEST) $(if $(HAVE_CC),$(RACE)) -p 2 -timeout 40m -skip '$(HEAVY)' $$(go list ./... | grep -vFx "$$(go list $(DRIVERS) $(SERIAL))")

test-computing:
	$(TEST) -p 2 -timeout 20m $(SERIAL)
	$(TEST) -p 2 -timeout 20m -run '$(HEAVY)' $$(git grep --untracked -l '^func TestHeavy' -- '*_test.go' | sed 's,^,./,; s,/[^/]*$$,,' | sort -u)

race: go-check $(TOOLS)/versitygw $(TOOLS)/fake-gcs-server $(TOOLS)/azurite-blob ## run the end-to-end and cluster tests with the race detector
	CGO_ENABLED=1 go test -race -p 2 -timeout 40m $(DRIVERS)

chaos: build $(TOOLS)/versitygw ## inject random faults into a cluster for MINUTES (default 10), using SEED (default: the time); needs root
	CHAOS_SEED=$(SEED) CHAOS_MINUTES=$(or $(MINUTES),10) BRIGADE_BIN=$(CURDIR)/$(BIN) go test -count 1 -v -timeout 0 -run 'TestChaos|TestPowerLoss' ./test/chaos

clusters: build $(TOOLS)/versitygw ## run the long cluster tests, which kill, suspend, stop and add nodes
	BRIGADE_CHAOS=1 BRIGADE_BIN=$(CURDIR)/$(BIN) go test -count 1 -v -timeout 1h ./test/cluster

limits: build ## measure how three nodes enforce rate limits and respond to a throttling server
	BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags figures -count 1 -v -timeout 1h -run Measured ./test/cluster

oracle: go-check $(TOOLS)/versitygw ## run N random fault sequences (default 100), starting at SEED (default: the time)
	ORACLE_SEED=$(SEED) ORACLE_N=$(or $(N),100) go test -count 1 -timeout 2h -v -p 1 -run TestSequences ./test/oracle/play ./test/oracle/buckets

swarm: go-check ## simulate a year of membership changes, and a cluster of NODES (1000) with JOBS (100), MILLIONS of objects (1000) and a BANDWIDTH limit (none)
	BRIGADE_SWARM_BANDWIDTH=$(BANDWIDTH) BRIGADE_SWARM="$(or $(NODES),1000) $(or $(JOBS),100) $(or $(MILLIONS),1000)" go test -count 1 -timeout 2h -v -run 'TestSwarm|TestYearOfMembership' ./scheduler ./cluster

soak: build ## copy OBJECTS synthetic objects (default 10000000) with three nodes, and report memory and throughput
	SOAK_OBJECTS=$(or $(OBJECTS),10000000) BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags figures -count 1 -v -timeout 0 -run TestSoak ./test/cluster

watch: build $(TOOLS)/minio ## measure continuous sync from MinIO with WATCH_OBJECTS (default 200000) and 200 changes per second for WATCH_MINUTES (default 30)
	scratch=$$(go run ./tools/scratch) && trap 'rm -rf "$$scratch"' EXIT && \
	  BRIGADE_SCRATCH=$$scratch BRIGADE_MINIO=$(CURDIR)/$(TOOLS)/minio BRIGADE_BIN=$(CURDIR)/$(BIN) \
	  go test -tags minio,figures -count 1 -v -timeout 0 -run TestFigureWatch ./test/watch

planted: go-check $(TOOLS)/versitygw ## plant BUGS (default: all) and check that the tests find each within ten minutes; needs root
	go run ./tools/planted -seed $(or $(SEED),1) $(BUGS)

conformance: go-check $(TOOLS)/versitygw ## run the conformance suite for every provider and print the results as a table
	@rm -f conformance.jsonl
	BRIGADE_CONFORMANCE=$(CURDIR)/conformance.jsonl go test -count 1 -run 'Conformance' ./transfer/store/...
	@go run ./tools/conformance conformance.jsonl

live: go-check ## run the conformance suite against real buckets set in BRIGADE_LIVE_S3 and so on; see test/live.md
	go test -tags live -count 1 -timeout 1h -run TestLive -v ./test/matrix

minio: build $(TOOLS)/minio $(TOOLS)/versitygw ## test the S3 provider and whole-server copies against MinIO, which takes too long to build for make test
	BRIGADE_MINIO=$(CURDIR)/$(TOOLS)/minio BRIGADE_BIN=$(CURDIR)/$(BIN) go test -tags minio -count 1 -p 1 -timeout 20m -run MinIO -v ./transfer ./transfer/store/s3 ./transfer/versions ./test/e2e ./test/histories ./cmd/internal/ctl ./test/account ./test/oracle/buckets ./test/cluster ./test/feeds ./test/watch

moto: go-check ## test SQS events against moto; needs moto_server on PATH or in BRIGADE_MOTO
	go test -tags moto -count 1 -run Moto -v ./test/feeds

lint: go-check $(TOOLS)/golangci-lint $(TOOLS)/actionlint sdks cross apidiff ## check formatting, vet, linters, go.mod, Go API compatibility and cross-compilation
	@bad=$$(git ls-files '*.go' | xargs -r gofmt -l); test -z "$$bad" || { echo "gofmt would change:"; echo "$$bad"; exit 1; }
	$(TOOLS)/golangci-lint run ./...
	bin/tools/sdks/node_modules/.bin/tsc -p test/clients
	$(TOOLS)/actionlint
	go mod tidy -diff

apidiff: go-check $(TOOLS)/apidiff
	test/apidiff.sh $(API_BASE)

cross: go-check
	@for p in linux/arm64 windows/amd64 darwin/arm64; do \
	  echo "build $$p"; \
	  GOOS=$${p%/*} GOARCH=$${p#*/} go build -ldflags='-s -w' -o /dev/null ./cmd/brigade || exit 1; \
	done

bench: build $(if $(BASELINE),,$(TOOLS)/rclone) ## compare with the previous release, rclone and other tools on PATH, and update the docs; or compare with the brigade binary BASELINE; ARGS holds flags
	go build -o bin/bench ./tools/bench
	bin/bench -brigade $(BIN) $(if $(BASELINE),-previous '$(BASELINE)' -programs brigade$(comma)previous) $(ARGS)

figures: build $(if $(filter ^TestFigure,$(FIGURES)),bench) $(TOOLS)/versitygw ## check the performance targets with the release binary; prints a table and writes figures/figures.json
	go test -c -tags figures -o bin/e2e.test ./test/e2e
	cd test/e2e && BRIGADE_FIGURES=1 BRIGADE_BIN=$(CURDIR)/$(BIN) ../../bin/e2e.test -test.run '$(FIGURES)' -test.v -test.timeout 3h

released: go-check $(TOOLS)/versitygw ## record the interfaces and stored data of the release at COMMIT for compatibility tests; needs root
	@go run ./test/released/make -commit '$(COMMIT)'

tools: go-check $(TOOLS)/nfpm $(TOOLS)/versitygw $(TOOLS)/fake-gcs-server $(TOOLS)/azurite-blob $(TOOLS)/golangci-lint $(TOOLS)/actionlint $(TOOLS)/apidiff $(TOOLS)/rclone ## build the pinned tools for tests, linting and benchmarks

$(TOOLS)/versitygw: test/tools/go.mod test/tools/go.sum
	@echo "building versitygw, the S3 server for tests (once; a minute or two)"
	@$(call tool_build,test/tools,github.com/versity/versitygw/cmd/versitygw)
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

$(TOOLS)/golangci-lint: test/tools/lint/go.mod test/tools/lint/go.sum
	@echo "building golangci-lint (once; two or three minutes)"
	@$(call tool_build,test/tools/lint,github.com/golangci/golangci-lint/v2/cmd/golangci-lint)
	@touch $@

$(TOOLS)/actionlint: test/tools/actionlint/go.mod test/tools/actionlint/go.sum
	@echo "building actionlint (once; a few seconds)"
	@$(call tool_build,test/tools/actionlint,github.com/rhysd/actionlint/cmd/actionlint)
	@touch $@

$(TOOLS)/apidiff: test/tools/apidiff/go.mod test/tools/apidiff/go.sum
	@echo "building apidiff (once; a few seconds)"
	@$(call tool_build,test/tools/apidiff,golang.org/x/exp/cmd/apidiff)
	@touch $@

$(TOOLS)/rclone: test/tools/rclone/go.mod test/tools/rclone/go.sum
	@echo "building rclone for the benchmark (once; two or three minutes)"
	@$(call tool_build,test/tools/rclone,github.com/rclone/rclone)
	@touch $@

$(TOOLS)/minio: test/tools/minio/go.mod test/tools/minio/go.sum
	@echo "building MinIO, a second S3 server for tests (once; three to five minutes)"
	@$(call tool_build,test/tools/minio,github.com/minio/minio)
	@touch $@

clean: ## remove all generated files
	rm -rf bin demo-out dist figures conformance.jsonl
