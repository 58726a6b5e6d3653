# `make` lists the targets.

SHELL := /bin/bash -o pipefail
GO ?= go
BIN := bin/weir
# The version number is in the source, so a build needs no tag. VERSION= gives a build another version.
VERSION ?=
PACKAGE_VERSION = $(or $(VERSION),$(shell sed -n 's/^const Number = "\(.*\)"$$/\1/p' app/version/version.go))
# The whole hash, and "-dirty" if there are uncommitted changes.
COMMIT ?= $(shell git describe --always --dirty --abbrev=40 --exclude='*' 2>/dev/null || echo unknown)

CACHE := $(or $(WEIR_CACHE),$(CURDIR)/.cache)

# The release of Apache Kafka that tests run on, such as 3.6.2. Empty means the one in tests/broker/pom.xml.
KAFKA_VERSION ?=
export KAFKA_VERSION

# Property tests draw the same cases in every run, so that a result depends only on the commit. 0 draws new cases.
export RAPID_SEED ?= 1

# Settings of a job of yours, as the tutorial has them, are not for the tests.
unexport $(filter WEIR__%,$(.VARIABLES))

# Every target compiles with these settings, and so do the go commands that tests and goreleaser start. So the tests run
# what ships, and Go's build cache has each package once, also for a second checkout.
#   -vet=off      "make lint" runs go vet.
#   -dwarf=false  The binary is stripped anyway. A debugger needs a build of its own.
#   -c=1          The go command already compiles one package on each core.
#   GOGC=400      It speeds up the compiler and the linker, and does not reach the programs under test.
BUILD_FLAGS := -trimpath -vet=off "-gcflags=all=-dwarf=false -c=1" "-toolexec=env GOGC=400"
export GOFLAGS := $(strip $(subst $(BUILD_FLAGS),,$(GOFLAGS)) $(BUILD_FLAGS))
export CGO_ENABLED := 0

.DEFAULT_GOAL := help

# "make help" lists these targets first.
FIRST_TARGETS := build|demo|test
DAILY_TARGETS := t|lint|release-check|bench
LIST_TARGETS = awk -F ':.*\#\# ' '/^[a-z-]+:.*\#\# / { printf "  %-20s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: help
help: ## list the targets
	@echo 'Start here; these need only Go:'
	@$(LIST_TARGETS) | grep -E '^  ($(FIRST_TARGETS)) '
	@printf '\nFor contributors, beside .ci/run; see CONTRIBUTING.md:\n'
	@$(LIST_TARGETS) | grep -E '^  ($(DAILY_TARGETS)) '
	@printf '\nSingle checks, long runs and releases; see docs/internals/testing.md:\n'
	@$(LIST_TARGETS) | grep -Ev '^  ($(FIRST_TARGETS)|$(DAILY_TARGETS)|bench-[a-z-]*) '

# The target always runs, because the Go tool knows best what has changed.
.PHONY: build
build: ## bin/weir, with version and commit in it
	@[ -e $(BIN) ] || printf '%s\n' 'Building $(BIN). The first build downloads and compiles all dependencies, and can be silent for minutes.' \
		'Later builds and "make test" reuse the compiled packages.'
	$(GO) build -ldflags '-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)' -o $(BIN) ./cmd/weir

.PHONY: demo
demo: build ## a job that is killed again and again, and the proof that nothing is lost or doubled
	$(BIN) demo

# Many tests wait for most of their time, so that two cores have room for more than two.
AT_ONCE = $(shell n=$$(getconf _NPROCESSORS_ONLN); echo $$((n > 4 ? n : 4)))
# Packages also spend much of their time in the linker, so two more run at once.
PACKAGES_AT_ONCE = $(shell echo $$(($(AT_ONCE) + 2)))
# These start first. They wait or use one core, so the run would otherwise end with idle processors.
LONGEST := ./sidecar ./app/cli ./tests/virtual/life ./tests/offline/oracle ./tests/offline/sql ./statestore ./checkpoint ./raftcoord ./tests/real/docs ./txsink
# The tests create and fsync many small files, which costs far less in memory. /dev/shm is used if it
# lets programs run and has 6 GB free, which leaves room for the files of the build.
# "make race" and "make integration" use the disk, except in tests/released.
TEST_TMPDIR ?= $(shell findmnt -nbo AVAIL,OPTIONS /dev/shm 2>/dev/null | \
	awk '{ fits = $$1 > 6e9 && $$2 ~ /^rw/ && $$2 !~ /noexec/ } END { if (fits) print "/dev/shm" }')
# The linker has a low priority, so that it delays no slow test on the wall clock. Not in "make test": on a busy machine it would starve.
LOW_PRIORITY := '-toolexec=nice env GOGC=400'
test: LOW_PRIORITY :=
GO_TEST = $(if $(TEST_TMPDIR),TMPDIR='$(TEST_TMPDIR)') $(GO) test $(LOW_PRIORITY) -p $(PACKAGES_AT_ONCE) -parallel $(AT_ONCE) -timeout 10m
# make ignores the exit status of $(shell), so a failed command adds a package that cannot be found.
quick_packages = $(call longest_first,$(shell GO='$(GO)' tests/tools/quick-packages.sh $(1) || echo ./listing-failed))
longest_first = $(filter $(1),$(LONGEST)) $(filter-out $(LONGEST),$(1))
.PHONY: test test-rest test-all
# Most tests have a heap of a few megabytes, which the default would collect all the time.
test test-rest test-released test-all race: export GOGC ?= 400
test: ## the quick tests of the commit protocol, the state, a simulated cluster and the packages that you have changed
	@echo 'Compiling and running the tests. The slowest packages come first, so the first result can take minutes.'
	@$(GO_TEST) -short $(call quick_packages,selected)
	@echo 'Left out: most packages that you have not changed, which make test-rest has. For slow tests and real servers, see docs/internals/testing.md.'

test-rest: ## the quick tests of the packages that "make test" leaves out
	@$(GO_TEST) -short $(call quick_packages,omitted)

STORED_RELEASES := ./tests/released/stored ./tests/released/interfaces ./tests/released/internal/...
.PHONY: test-released add-release record-interfaces
test-released: ## the working tree against the stored state of each release, and the recorded interfaces
	$(GO_TEST) -count=1 -tags integration $(STORED_RELEASES)

add-release: ## builds COMMIT=, and stores its state for test-released
	@[ '$(origin COMMIT)' = 'command line' ] || { echo 'Name the release, as in: make add-release COMMIT=be179e9' >&2; exit 2; }
	commit=$$(git rev-parse --verify '$(COMMIT)^{commit}') && \
	RELEASE=$${commit:0:7} $(GO) test -count=1 -v -timeout 1h -tags integration -run '^TestRecordFixtures' ./tests/released/compat

record-interfaces: ## records the names that the manual shows; a removal needs an upgrade step
	$(GO) test -count=1 -tags integration ./tests/released/interfaces -update

.PHONY: release-check
release-check: ## all checks that are too slow for .ci/run; PARTS=list shows them, PARTS='race site' runs some, LONG=1 adds the longest
	@tests/tools/release-check.sh $(PARTS)

.PHONY: tiers
tiers: ## each test with the tier that runs it; SINCE=COMMIT also lists the tests that have gone since
	$(GO) run ./tests/cmd/tiers -since '$(SINCE)'

.PHONY: t
t: ## some tests, as in: make t P=./txsink RUN=Commit TAGS=integration ARGS=-v
	@[ -n '$(P)' ] || { echo 'Name the packages, as in: make t P=./txsink RUN=Commit' >&2; exit 2; }
	$(GO) test -count=1 -tags '$(TAGS)' -run '$(value RUN)' $(P) $(ARGS)

# Most tests of the longest suite run one after another, so two processes share them. The first command only compiles.
SQL_SUITE := ./tests/offline/sql
SQL_HALF := '^Test[A-Q]'
# To cache the result of that suite, go test would log and hash millions of reads of the environment.
SQL_TEST = $(GO_TEST) -count=1
# With all their seeds, these two compute for minutes. They get a turn of their own, in which no other package takes their processors.
BUSY_SUITES := ./tests/virtual/life ./tests/offline/oracle
OWN_TURN := $(SQL_SUITE) $(BUSY_SUITES)
test-all: ## all tests that need nothing but Go, with all their seeds
	$(GO) list -export -test $(SQL_SUITE) >/dev/null
	$(SQL_TEST) -run $(SQL_HALF) $(SQL_SUITE) & half=$$!; $(SQL_TEST) -skip $(SQL_HALF) $(SQL_SUITE); failed=$$?; \
	wait $$half || failed=1; \
	$(GO_TEST) $(BUSY_SUITES) || failed=1; \
	$(GO_TEST) $(filter-out $(OWN_TURN),$(LONGEST)) $(filter-out $(addprefix %,$(OWN_TURN:.%=%)),$(shell $(GO) list ./... || echo ./listing-failed)) && exit $$failed

# The race detector needs cgo, but only in the test binaries. The tag keeps the zstd of Pebble that the shipped binary has.
RACE_TEST = CGO_ENABLED=1 $(GO) test -race -tags pebblegozstd -ldflags=-s -p 3 -parallel 3
# The packages in which goroutines share data, except those with slow tests.
RACE_PACKAGES := ./txsink ./raftcoord ./consumer ./exchange ./task ./admin ./internal/report/jobstatus ./sidecar/control ./sidecar/coordinator ./sidecar/internal/... \
	./statestore/lookup ./statestore/multiget ./statestore/internal/... ./topology/internal/verbs/call ./observe \
	./internal/broker/kafka ./internal/remote/peer ./internal/broker/rendezvous ./internal/formats/schema/registry ./internal/remote/service ./internal/remote/tracing \
	./internal/remote/files/... ./topology/internal/destinations/database/sqlsink ./topology/internal/destinations/service ./internal/remote/store/kafkastore
# Of the packages with slow tests, each part that has goroutines runs once: whole jobs, the background work of a store, and calls.
RACE_JOBS := TestJobOnFake|TestClusterOnFake|TestUnalignedCheckpointsPassASlowOperator|TestAClusterAddsAPartitionWithEventTime
RACE_JOBS := $(RACE_JOBS)|TestJoinsWithTablesContinueAtAnotherParallelism|TestEachPartitionIsDeliveredByOneInstance|TestSubtasksFollowTheService
RACE_JOBS := $(RACE_JOBS)|TestReadsShowCommittedState|TestTheNextCoordinatorContinuesTheSchedule|TestEphemeralInstancesAreReplacedOneByOne
RACE_JOBS := $(RACE_JOBS)|TestARollOntoEmptyDisksDownloadsWhileTheJobRuns|TestAStandbySavesTheDownloadAfterACrash
RACE_STORES := TestHolesAreFilledBesideSnapshots|TestCheckpointsDoNotWaitForAFlush|TestDeltasAreMerged|TestABaseIsStoredBehindTheStream
RACE_STORES := $(RACE_STORES)|TestMissesAreFetchedTogether|TestClosingEndsCompactions
RACE_CALLS := TestCallOnTheWallClock|TestCallWithoutKey|TestCallTakesCheckpointsDuringAnOutage|TestCallIsolatesAPoisonRecord
.PHONY: race race-all
race: ## the race detector on the packages in which goroutines share data; needs a C compiler
	$(RACE_TEST) -timeout 10m -run '^($(RACE_JOBS)|$(RACE_STORES)|$(RACE_CALLS))$$' ./sidecar ./statestore ./tests/offline/oracle; selected=$$?; \
	$(RACE_TEST) -timeout 10m $(RACE_PACKAGES) && exit $$selected

race-all: ## the race detector on all tests of those packages
	$(RACE_TEST) -timeout 60m ./sidecar ./statestore ./tests/offline/oracle ./tests/virtual/sim ./checkpoint $(RACE_PACKAGES)

# The tags in .golangci.yml exclude some files, such as internal/testhook/planted/named.go. A second run covers their packages.
OTHER_VARIANTS = $(shell grep -rlE --include='*.go' --exclude-dir='.?*' '^//go:build.*(planted|purego)' . | xargs -n1 dirname | sort -u)
.PHONY: lint
lint: export GOGC ?= 400
# Without a limit, that setting lets the linter grow to more than 9 GB.
lint: export GOMEMLIMIT ?= 3GiB
# Its cache has absolute paths. With those of another checkout, the exclusions in .golangci.yml would not match.
lint: export GOLANGCI_LINT_CACHE := $(CURDIR)/.cache/golangci-lint
lint: ## golangci-lint, which is installed at the first run
	lint=$$(tests/tools/install.sh golangci-lint) && "$$lint" run --allow-parallel-runners && \
	sed -e 's/build-tags: .*/build-tags: [planted, purego]/' -e '/warn-unused/d' .golangci.yml >$(CACHE)/golangci-variants.yml && \
	"$$lint" run --allow-parallel-runners --config $(CACHE)/golangci-variants.yml $(OTHER_VARIANTS)

.PHONY: deadcode
deadcode: ## fails for a function that no program reaches
	@GO='$(GO)' tests/tools/deadcode.sh

.PHONY: sdk sdk-lint sdk-examples
sdk: sdk-lint sdk-examples ## the next two targets
sdk-lint: ## the linters, type checkers and unit tests of the SDKs; needs Python 3.15 and Node.js 26
	sdk/check.sh python typescript

sdk-examples: ## installs the SDKs, and runs the guides that use them; also needs Java 25 and Maven 3.10
	sdk/check.sh install & install=$$!; \
	$(GO) test -count=1 -timeout 15m -tags sdk -run '^TestService' ./tests/real/docs; failed=$$?; \
	wait $$install && exit $$failed

INTEGRATION_PARTS := integration-protocol test-released integration-packages integration-compat integration-chaos
.PHONY: integration $(INTEGRATION_PARTS)
integration: ## all tests on real servers, which are fetched at the first run; KAFKA_VERSION= chooses the release, LONG=1 the long form
	$(MAKE) --no-print-directory --keep-going --jobs=1 $(INTEGRATION_PARTS)

# Three tests run at a time. Each waits for most of its time, and fills two cores only where it has three brokers.
INTEGRATION_TEST = $(GO) test -count=1 -parallel 3 -tags integration
# integration_tests matches the tests of some packages that need a server. The others of those packages run without the tag.
integration_tests = '^($(shell grep -hoE '^func Test[A-Za-z0-9_]+' $(1:%=%/*_integration_test.go) | sed 's/^func //' | sort -u | paste -sd '|'))$$'

CHAOS := ./tests/real/chaos
PROTOCOL_PACKAGES := ./txsink ./consumer ./tests/real/conformance
PROTOCOL_CHAOS := '^Test(AtMoments|AtFailpoints|ClusterAtRandom)$$'
integration-protocol: kafka ## the commit protocol on real Kafka, with kills
	$(INTEGRATION_TEST) -p 3 -timeout 20m -run $(call integration_tests,$(PROTOCOL_PACKAGES)) $(PROTOCOL_PACKAGES)
	$(INTEGRATION_TEST) -timeout 20m -run $(PROTOCOL_CHAOS) $(CHAOS)

integration-chaos: servers ## all other faults against real processes
	$(INTEGRATION_TEST) -v -timeout 40m -skip $(PROTOCOL_CHAOS) $(CHAOS)

# go test starts packages in the order given. These come first, so that the run does not end with one of them alone.
SLOWEST := ./tests/real/planted ./sidecar ./tests/real/docs ./tests/real/rebuild
WITH_SERVERS = $(shell find . -name '.?*' -prune -o -name '*_integration_test.go' -print | xargs -n1 dirname | sort -u)
SERVER_PACKAGES = $(SLOWEST) $(filter-out $(SLOWEST) $(PROTOCOL_PACKAGES) $(CHAOS) ./tests/released/%,$(WITH_SERVERS))
integration-packages: servers ## all other tests with Kafka, buckets, a schema registry, the databases or Debezium
	$(INTEGRATION_TEST) -p 3 -timeout 20m -run $(call integration_tests,$(SERVER_PACKAGES)) -skip '^TestReleasedEdits|^TestLive(PostgreSQL|MySQL|RoundTrip)$$' $(SERVER_PACKAGES)

# This test compiles the releases. It comes first, so that no compiler runs beside a job that must commit in time.
COMPAT_BUILDS := '^TestEachReleaseBuilds'
# These tests fill two cores alone. With hundreds of steps, a released binary would spend almost half of its time collecting garbage.
integration-compat: export GOGC ?= 400
integration-compat: servers ## live rolls from the newest release, and the way back; LONG=1 takes all releases
	$(INTEGRATION_TEST) -v -timeout 40m -run $(COMPAT_BUILDS) ./tests/released/compat
	TEST_TMPDIR='$(TEST_TMPDIR)' $(INTEGRATION_TEST) -timeout 40m -skip $(COMPAT_BUILDS)'|^TestRecordFixtures' ./tests/released/compat
	$(INTEGRATION_TEST) -run '^TestReleasedEdits' ./tests/offline/sql ./tests/offline/oracle

.PHONY: kafka servers
kafka:
	tests/broker/kafka.sh fetch

servers: kafka
	tests/s3test/versitygw.sh
	tests/cloudtest/emulator.sh azurite fake-gcs-server
	tests/real/registry/registry.sh fetch
	tests/real/debezium/debezium.sh fetch
	tests/postgrestest/postgres.sh fetch
	tests/mysqltest/mysql.sh fetch
	tests/duckdbtest/duckdb.sh
	tests/real/docs/testdata/clickhouse/chdb.sh
	tests/real/iceberg/judge.sh fetch
	internal/remote/iceberg/icebergtest/pyiceberg.sh -c ""
	internal/remote/iceberg/icebergtest/spark/spark.sh fetch

# Each release starts only once or twice here, so its class archive would cost more than it saves.
# The two runs overlap, but the downloads do not: Maven does not lock its local repository.
OLDEST_KAFKA := 3.6.2
REFUSED_KAFKA := 3.5.2
TEST_ON_OLD_KAFKA = $(GO) test -count=1 -v -timeout 5m -tags integration
.PHONY: integration-old
integration-old: export WEIR_BROKER_ARCHIVE = no
integration-old: ## kill-and-count on the oldest Kafka that exactly_once supports, and the refusal of the release before it
	KAFKA_VERSION=$(OLDEST_KAFKA) tests/broker/kafka.sh fetch
	KAFKA_VERSION=$(OLDEST_KAFKA) $(TEST_ON_OLD_KAFKA) -run '^TestKillAndCount$$' ./tests/real/chaos & oldest=$$!; \
	KAFKA_VERSION=$(REFUSED_KAFKA) $(TEST_ON_OLD_KAFKA) -run '^TestKafkaBefore36' ./tests/real/chaos ./txsink; refused=$$?; \
	wait $$oldest && exit $$refused

.PHONY: debezium-test
debezium-test: ## random changes in PostgreSQL and MySQL, through Debezium in each mode; SEED and ROWS vary them, RECORD=1 records them
	WEIR_LIVE_DEBEZIUM=1 $(GO) test -count=1 -v -timeout 30m -tags integration -run '^TestLive' ./tests/real/debezium

.PHONY: flink-test
flink-test: ## checks the rows in tests/offline/sql/testdata/flink on a real Flink; RECORD=1 records them; needs Java 25 and Maven 3.10
	$(GO) test -count=1 -v -timeout 30m -tags flink -run '^TestFlink' ./tests/offline/sql $(if $(RECORD),-rewrite)

.PHONY: flink-search
flink-search: ## compares the rows of random queries with Flink's; each difference needs a judgment, because Flink is wrong in some
	$(GO) test -count=1 -v -timeout 2h -tags flink -run '^TestRowsOfTheDialectAgainstFlink$$' ./tests/offline/sql

DEPLOY_TESTS := compose-test web-test monitoring-test release-test
.PHONY: deploy-test $(DEPLOY_TESTS)
deploy-test: ## the next four targets, three at a time and without the build for arm64; they install their tools with micromamba and apt
	$(MAKE) --no-print-directory --keep-going --jobs=3 --output-sync $(DEPLOY_TESTS) RELEASE_TEST_FLAGS=-skip=TestARM64

DEPLOY_TEST = $(GO) test -count=1 -v -timeout 20m -parallel 4 -tags deploy
compose-test: ## deploy/compose under kills and an upgrade, as local processes; COMPOSE_ENGINE=docker uses containers
	$(DEPLOY_TEST) ./tests/real/deploy/compose

web-test: ## the web page in Chromium, against running jobs; SCREENSHOTS=/ABSOLUTE/DIR keeps pictures
	$(DEPLOY_TEST) ./tests/real/deploy/web

monitoring-test: ## the alert rules and the dashboard, on a Prometheus that scrapes running jobs
	$(DEPLOY_TEST) ./tests/real/deploy/monitoring

release-test: ## builds this platform's archive, deb and image, and runs the demo from them and from arm64 under QEMU; runs the tutorial after an installation from the deb and from git
	$(DEPLOY_TEST) $(RELEASE_TEST_FLAGS) ./tests/real/deploy/release
	$(DEPLOY_TEST) -run '^TestInstalled' ./tests/real/docs

# It measures pauses, so deploy-test does not run it beside others.
.PHONY: kubernetes-test
kubernetes-test: ## the Helm chart, the sidecar patch and their manual, on real kubelets; needs root; SCENARIO=manual runs one
	$(GO) test -count=1 -v -timeout 40m -parallel 3 -tags deploy $(if $(SCENARIO),-run 'TestKubernetes/$(SCENARIO)') ./tests/real/deploy/kubernetes

REFERENCES := ./config ./topology/expression ./topology/internal/eval/sqleval ./admin ./tests/real/docs
.PHONY: reference
reference: ## writes the generated pages of the manual again
	$(GO) test -count=1 -run '^Test(|Command|Notice|Metrics|Rule)Reference(IsCurrent)?$$' $(REFERENCES) -update

.PHONY: site
site: ## the manual with search, in bin/site/; fails on a broken link; needs micromamba, or mdbook and lychee
	mdbook=$$(tests/tools/install.sh mdbook) && book=$$(mktemp -d) && trap 'rm -rf "$$book"' EXIT && \
	$(GO) run ./tests/cmd/site "$$book/src" && cp docs/book.toml "$$book" && "$$mdbook" build "$$book" --dest-dir '$(CURDIR)/bin/site'
	lychee=$$(tests/tools/install.sh lychee) && "$$lychee" --offline --include-fragments --no-progress 'bin/site/**/*.html'
	@echo 'Open bin/site/index.html in a browser.'

# GORELEASER has options for goreleaser, and DIST must be the directory that its configuration names.
DIST := dist
.PHONY: dist release
dist: override GORELEASER += --snapshot
dist: ## archives, debs, SBOMs and the image for all platforms, in dist/
release: ## the same for the tag at HEAD; creates a draft on GitHub, and pushes the image to IMAGE if that is set
dist release:
	@[ $@ = dist ] || [ -n "$$(git tag --points-at HEAD 'v$(PACKAGE_VERSION)')" ] || \
		{ echo 'HEAD lacks the tag v$(PACKAGE_VERSION); see "Cut a release" in CONTRIBUTING.md.' >&2; exit 2; }
	tools=$$(tests/tools/install.sh goreleaser syft crane | sed 's|/[^/]*$$||' | paste -sd: -) && \
	export PATH="$$tools:$$PATH" VERSION='$(VERSION)' PACKAGE_VERSION='$(PACKAGE_VERSION)' COMMIT='$(COMMIT)' && \
	goreleaser release --clean $(GORELEASER) && VERSION=$$PACKAGE_VERSION deploy/image/build.sh '$(DIST)' && \
	if [ $@ = release ] && [ -n "$$IMAGE" ]; then crane push '$(DIST)/image' "$$IMAGE:$$PACKAGE_VERSION"; fi

FAULTS ?= 150
SEED ?= 1
.PHONY: chaos
chaos: kafka ## a long run of faults against a job on three brokers; FAULTS=, SEED= and ONLY=word choose how many and which, ALIGNMENT=unaligned how barriers align
	FAULTS=$(FAULTS) SEED=$(SEED) ONLY=$(ONLY) ALIGNMENT=$(ALIGNMENT) BROKERS=3 ROUNDS=5 LONG=1 $(GO) test -count=1 -parallel 1 -v -timeout 12h -tags integration ./tests/real/chaos

.PHONY: chaos-mysql
chaos-mysql: kafka ## three instances write to MySQL and to MariaDB through 50 kills each; KILLS= and SEED= vary them
	tests/mysqltest/mysql.sh fetch
	SEED=$(SEED) LONG=1 $(GO) test -count=1 -v -timeout 1h -tags integration -run '^TestMySQLSurvivesFaults$$' ./tests/real/chaos

.PHONY: chaos-iceberg
chaos-iceberg: kafka ## three instances write Iceberg tables on S3 through 50 kills, judged by Java and pyiceberg; KILLS= and SEED= vary them
	SEED=$(SEED) LONG=1 $(GO) test -count=1 -v -timeout 1h -tags integration ./tests/real/iceberg

ROUNDS ?= 200
.PHONY: sim
sim: ## a long run of faults against three instances in one process; SEED= and ROUNDS= choose which and how many
	SEED=$(SEED) ROUNDS=$(ROUNDS) CGO_ENABLED=1 $(GO) test -tags pebblegozstd -count=1 -race -v -timeout 12h -run 'TestSimulation|TestTheHistory' ./tests/virtual/sim

.PHONY: network-test
network-test: kafka ## three instances behind real packet filters, in a network namespace of their own; needs root and nftables; ONLY=word selects faults
	$(GO) test -count=1 -v -timeout 30m -tags bench -run 'TestFaults/$(ONLY)' ./tests/bench/network

LIVES ?= 30
LIFE_THEMES = sed -n 's/^func TestLivesWith\([A-Za-z]*\).*/\1/p' tests/virtual/life/*_test.go
.PHONY: life
life: export GOGC ?= 400
life: ## random lives of SQL jobs in virtual time; SEED= is the first, LIVES= their number for each theme, ONLY=Repairs one theme
	@$(LIFE_THEMES) | grep -q '^$(ONLY)' || { echo 'ONLY must be one of:' $$($(LIFE_THEMES)); exit 2; }
	SEED=$(SEED) WEIR_SEEDS=$(LIVES) $(GO_TEST) -count=1 -v -timeout 12h -run 'TestLivesWith$(ONLY)' ./tests/virtual/life

.PHONY: metamorphic
metamorphic: ## random operations on keyed state, whose answers no option may change; SEED= and ROUNDS= choose which and how many
	SEED=$(SEED) ROUNDS=$(ROUNDS) CGO_ENABLED=1 $(GO) test -tags pebblegozstd -count=1 -race -v -failfast -timeout 12h -run TestMetamorphic ./statestore

MUTATIONS ?= 160
.PHONY: mutations
mutations: export GOGC ?= 400
mutations: ## how many random bugs in operators, SQL and sinks the tests catch; SEED= and MUTATIONS= choose the sample
	$(GO) run ./tests/cmd/mutate -dir $(CACHE)/mutate -seed $(SEED) -n $(MUTATIONS) -only '$(ONLY)'

KILLS ?= 10
STATE_MB ?= 100
RATE ?= 20000
PAUSE ?= 30
.PHONY: cluster
cluster: kafka ## three instances on a real Kafka: kills, a pause, a rolling restart, and how long there was no commit
	KILLS=$(KILLS) STATE_MB=$(STATE_MB) RATE=$(RATE) PAUSE=$(PAUSE) LONG=1 $(GO) test -count=1 -parallel 1 -v -timeout 2h -tags integration -run 'TestFailover|TestFault15|TestRollingRestart' ./tests/real/chaos

CHECKPOINTS ?= 10000
.PHONY: soak
soak: ## many checkpoints one after the other, and a look at what must not grow with their number
	CHECKPOINTS=$(CHECKPOINTS) $(GO) test -count=1 -v -timeout 2h -tags integration -run TestFault47 ./sidecar

include tests/bench/bench.mk

.PHONY: clean
clean: ## remove what was built; .cache stays
	rm -rf bin dist
