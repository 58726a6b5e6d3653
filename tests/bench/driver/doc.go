// Package driver runs jobs on Weir and on Flink SQL against one real broker, and measures their cost.
//
// A benchmark that compares versions of Weir gets them from Build, and runs them with Binary.Start.
// The benchmarks netting, lookups and ttl do so. Of the variables below, they share only BENCH_PERF.
//
// A Rig also pins the systems to cores, checks their output, and stores the results. The benchmarks
// nexmark and everyday use one, and both take these variables:
//
//	EVENTS       the size of the input, 1000000 by default
//	SYSTEMS      weir, flink-heap, flink-minibatch or flink-rocksdb, separated by commas. weir is
//	             the working tree, weir@d4beb77 is a commit, and weir@/usr/bin/weir is a binary.
//	             The benchmark everyday also takes weir-minibatch, with or without a commit
//	RUNS         how often each system runs each query, 1 by default; the median run counts
//	INTERVAL_MS  the time between checkpoints, 5000 by default
//	PARALLELISM  the subtasks of each instance, 1 by default
//	INSTANCES    the instances of Weir, 1 by default; Flink runs as many subtasks in one JVM
//	CORES        the cores of each system: 1 (the default), or 2, of which one is the broker's
//	MEMORY_MIB   memory.limit for Weir; a run that exceeds it fails
//	BENCH_PERF   a directory for CPU profiles of Weir, which `perf report -i FILE` reads
//
// A run replaces its own results in bench-results/BENCHMARK-EVENTS.json, keeps the others, and writes
// tables beside that file. The other variables of the setup extend the file's name.
package driver
