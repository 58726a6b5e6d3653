# The benchmarks. The Makefile includes this file, and "make bench B=NAME" makes the target bench-NAME.

BENCHMARKS := $(shell sed -n 's/^bench-\([a-z-]*\):.*\#\# .*/\1/p' tests/bench/bench.mk)
.PHONY: bench list-benchmarks $(BENCHMARKS:%=bench-%)

B ?= records
bench: $(if $(filter $(B),$(BENCHMARKS)),bench-$(B),list-benchmarks) ## the benchmark B=NAME, which needs an idle machine; B=list shows them all

list-benchmarks:
	@$(LIST_TARGETS) | sed -n 's/^  bench-/  /p'
	@[ '$(B)' = list ] || { echo 'There is no benchmark "$(B)". Choose one of those above.' >&2; exit 2; }

W ?=
REPEAT ?= 3
bench-peers: kafka ## Weir against Kafka Streams, Flink and a franz-go program, into bench-results/; W=1 is one workload
	$(GO) build -o bin/bench-peers ./tests/bench/peers
	bin/bench-peers -w '$(W)' -repeat $(REPEAT) $(PEERS)

bench-nexmark: kafka ## Nexmark on Weir and Flink SQL, into bench-results/; Q=5 is one query, SYSTEMS=weir skips Flink
	$(GO) test -count=1 -timeout 6h -tags bench -v ./tests/bench/nexmark

bench-everyday: kafka ## everyday SQL on Weir and Flink, into bench-results/; SCRIPTS=top-pages is one script, SYSTEMS=weir skips Flink
	$(GO) test -count=1 -timeout 6h -tags bench -v -run '^TestEveryday$$' ./tests/bench/everyday

bench-features: kafka ## the CPU of each feature against a baseline; ROWS='filter,avro_*' selects rows, RECORDS= sets the size
	$(GO) test -count=1 -timeout 2h -tags bench -v ./tests/bench/features

bench-steady: kafka ## CPU, memory and checkpoint bytes of Weir and Flink under steady traffic, into bench-results/; takes three hours
	INTERVAL_MS=$(or $(INTERVAL_MS),1000) $(GO) test -count=1 -timeout 12h -tags bench -v -run '^TestSteady$$' ./tests/bench/everyday

bench-rebuild: servers ## the longest pause and the CPU of weir rebuild on three instances; KEYS= sets the size
	KEYS=$(or $(KEYS),1000000) $(GO) test -count=1 -timeout 20m -tags integration -v -run AClusterRepairs ./tests/real/rebuild

bench-ttl: kafka ## the CPU time of SQL jobs with a TTL against release fd4853a; ORDERS= sets the size, ONLY= selects jobs
	$(GO) test -count=1 -timeout 2h -tags bench -v -run 'TestCPU/$(ONLY)' ./tests/bench/ttl

bench-netting: kafka ## the latency and the memory of a sink with net changes
	$(GO) test -count=1 -tags bench -v ./tests/bench/netting

bench-lookups: kafka ## the latency and the CPU of a lookup against release 28af074
	$(GO) test -count=1 -tags bench -v ./tests/bench/lookups

bench-records: kafka ## CPU per record against the bare wire loop, start and memory, on a real Apache Kafka
	$(GO) test -count=1 -timeout 20m -tags bench -v -run 'TestBench|TestIdle|TestQuiet' ./tests/bench

bench-time: kafka ## windowed counts against the running count, and the memory of a backfill
	$(GO) test -count=1 -timeout 30m -tags bench -v -run 'TestWindows|TestBackfill' ./tests/bench

bench-enrichment: kafka ## one more column from an expression, a topic, PostgreSQL and a function; BENCH_RECORDS= sets the size
	$(GO) test -count=1 -timeout 30m -tags bench -v -run TestEnrichment ./tests/bench

bench-growth: ## how the CPU time of SQL jobs grows with their size; fails if ten times the size costs twenty times as much
	$(GO) test -count=1 -timeout 30m -tags bench -v ./tests/bench/growth

# Quix Streams needs a release of confluent-kafka that has no build for Python 3.15.
QUIX_PYTHON = python$(shell cat tests/bench/counters/.python-version)
QUIX_VERSION := 3.28.1
bench-call: kafka ## a keyed count with aggregate, process, call to the Python SDK, and Quix Streams
	cd tests/bench/counters && $(QUIX_PYTHON) -m venv --clear $(abspath $(CACHE))/quix
	$(CACHE)/quix/bin/pip install -q quixstreams==$(QUIX_VERSION)
	BENCH_PYTHON=$(CACHE)/quix/bin/python $(GO) test -count=1 -timeout 20m -tags bench -v -run TestCalls ./tests/bench

bench-functions: kafka ## a function with state through SQL, beside the same through YAML
	$(GO) test -count=1 -timeout 20m -tags bench -v -run TestTableFunctions ./tests/bench

GUARDED = $(shell grep -rl --include=*_test.go '^func BenchmarkGuard' . | xargs -n1 dirname | sort -u)
bench-guard: ## what a record costs on each hot path, against the least that it can; fails where a change has doubled it
	$(GO) test -p 1 -run '^$$' -bench '^BenchmarkGuard' -benchtime 1s $(GUARDED)

bench-postgres: ## appends and upserts of the PostgreSQL sink against COPY and Debezium's JDBC sink
	$(GO) test -tags integration -run '^$$' -bench AgainstCopy -benchtime 1000000x -count 3 ./topology/internal/destinations/database/sqlsink
	$(GO) test -tags integration -run '^$$' -bench Upserts -benchtime 3x ./tests/real/debezium

bench-mysql: ## upserts and memory of the MySQL sink against Debezium's JDBC sink
	$(GO) test -tags integration -timeout 30m -run '^$$' -bench MySQL -benchtime 3x ./tests/real/debezium

bench-iceberg: kafka ## the CPU of appends and upserts to an Iceberg table against Flink's sink
	$(GO) test -count=1 -timeout 1h -tags bench,integration -v -run TestCPUAgainstFlink ./tests/real/iceberg

bench-reads: kafka ## latency of state reads at an instance that does not own the keys, under load
	$(GO) test -count=1 -timeout 10m -tags bench -v -run TestReads ./tests/bench

bench-view-latency: kafka ## reads after writes at three intervals, and 10,000 followers
	$(GO) test -count=1 -tags bench -v ./tests/bench/viewlatency

bench-views: kafka ## loads of a view, and reads beside PostgreSQL; ROWS= and LOAD_ROWS= set the sizes
	$(GO) test -count=1 -timeout 1h -tags bench -v ./tests/bench/views

bench-writers: kafka ## what the first writes of a transaction cost with 1, 3 and 8 instances, on three brokers
	$(GO) test -count=1 -timeout 20m -tags bench -v -run TestWriters ./tests/bench

bench-scale: kafka ## the transaction, the manifest and the exchange with 1,000 partitions and 50 instances
	$(GO) test -count=1 -timeout 20m -tags bench -v ./tests/bench/scale | grep -Ev '^ *(=== RUN|--- PASS)'

MINUTES ?= 1
bench-state: kafka ## state twenty times as large as its memory; STATE_GB=10 MINUTES=10 is the whole of it
	STATE_GB=$(or $(STATE_GB),0.5) MINUTES=$(MINUTES) $(GO) test -p 1 -count=1 -timeout 6h -tags bench -v -run '^(TestUpdates|TestState)$$' ./statestore ./tests/bench

bench-cluster: kafka ## the exchange against sarama's wire, and two keyed stages with one and three instances
	$(GO) test -run '^$$' -bench AgainstKafka -benchtime 2s ./exchange
	BENCH_RECORDS=$${BENCH_RECORDS:-3000000} $(GO) test -count=1 -timeout 20m -tags bench -v -run TestCluster ./tests/bench

bench-restore: ## how long state is out of service after a restart and a change of parallelism; STATE_GB= how much; needs root, and three times the room in BENCH_DIR
	STATE_GB=$(or $(STATE_GB),10) BENCH_DIR=$(BENCH_DIR) $(GO) test -count=1 -timeout 1h -tags bench -v -run TestRestore ./tests/bench/restore
