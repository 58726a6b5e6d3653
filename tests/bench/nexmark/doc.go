// Package nexmark measures the queries of tests/nexmark on Weir and on Flink SQL, on one real broker.
// `make bench-nexmark` runs it, and docs/operate/performance.md has the method. These variables vary a run:
//
//	Q            query numbers, separated by commas; all by default
//	EVENTS       the size of the input
//	DISORDER_MS  the greatest delay of a record within its partition, up to 4000; 0 by default
//	COMPRESSION  the codec of the input: none (the default), gzip, snappy, lz4 or zstd
//	PARALLELISM  the subtasks of each instance, 1 (the default) to 4
//	INSTANCES    the instances of Weir, 1 by default; Flink runs as many subtasks in one JVM
//	CORES        the cores of each system: 1 (the default), or 2, of which one is the broker's
//	SYSTEMS      weir-sql, weir, flink-heap, flink-rocksdb, separated by commas; all by default.
//	             weir runs the pipeline files of examples/nexmark, and the others the views of its
//	             queries.sql. weir@049076b and weir-sql@23b9540 are commits of the git history
//	MEMORY_MIB   memory.limit for Weir; a run that exceeds it fails
//	RUNS         how often each system runs each query, 1 by default; the median run counts
//	BENCH_PERF   a directory for CPU profiles of Weir
//
// A run replaces its own results in bench-results/nexmark-EVENTS.json, keeps the others, and writes
// tables and a plot beside that file. The other variables of the setup extend the file's name.
package nexmark
