// Package nexmark measures the queries of tests/nexmark on Weir and on Flink SQL, on one real broker.
// `make bench-nexmark` runs it, and docs/performance.md has the method. These variables vary a run:
//
//	Q           query numbers, separated by commas; all by default
//	EVENTS      the size of the input
//	SYSTEMS     weir, flink-heap, flink-rocksdb, separated by commas; all by default
//	MEMORY_MIB  memory.limit for Weir; a run that exceeds it fails
//	BENCH_PERF  a directory for CPU profiles of Weir
//
// A run replaces its own results in bench-results/nexmark-EVENTS.json, keeps the others, and writes
// a table and a plot beside that file.
package nexmark
