// Package nexmark measures the queries of tests/nexmark on Weir and on Flink SQL, on one real broker.
// `make bench-nexmark` runs it, and docs/operate/performance.md has the method. These variables vary a run:
//
//	Q            query numbers, separated by commas; all by default
//	EVENTS       the size of the input
//	DISORDER_MS  the greatest delay of a record within its partition, up to 4000; 0 by default
//	COMPRESSION  the codec of the input: none (the default), gzip, snappy, lz4 or zstd
//	PARALLELISM  the subtasks of each system, 1 (the default) to 4; they share one core
//	SYSTEMS      weir, flink-heap, flink-rocksdb, separated by commas; all by default. weir@049076b
//	             is that commit of the git history, with its own pipelines. weir-sql runs the views
//	             of examples/nexmark/queries.sql, and takes a commit too
//	MEMORY_MIB   memory.limit for Weir; a run that exceeds it fails
//	BENCH_PERF   a directory for CPU profiles of the working tree's Weir
//
// A run replaces its own results in bench-results/nexmark-EVENTS.json, keeps the others, and writes
// tables and a plot beside that file. Disorder, compression and parallelism extend the file's name.
package nexmark
