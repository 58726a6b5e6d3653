// Package everyday measures ordinary SQL scripts on Weir and on Flink, with the same text and default
// settings. `make bench B=everyday` runs it, and tests/bench/README.md has the method.
//
// The short scripts are in the directory scripts, and the long ones in long. Some of each are set
// aside, like a held-out test set, to show whether an optimization helps SQL for which it was not
// written. Time those only for a final figure, and do not study their plans. The variable
// BENCH_PERF, which profiles a run, refuses them.
//
// The benchmark takes the environment variables of tests/bench/driver, and these:
//
//	SCRIPTS       names of scripts, separated by commas. open (the default) stands for the short
//	              ones that are not set aside, and aside for the others. long and long-aside do
//	              the same for the long ones. all selects every script
//	SYSTEMS       flink-heap,weir by default. Each system must give the rows of the first one
//	WARM_SECONDS  how long Flink runs each script before the run that counts, 15 by default
//	ROWS_ONLY     1 compares the rows, and neither shows nor stores a figure
//
// A file in scripts declares the table results and inserts into it. A file in long has stacked
// views and several tables of results. The files in tables declare the inputs.
// $SOURCE, $APPEND and $UPSERT stand for the options that connect a table to the broker.
//
// # Steady traffic
//
// `make bench B=steady` runs the scripts in the directory steady. EVENTS records fill the state, and
// then the job gets traffic at a fixed rate. The written bytes are all that reaches the checkpoint
// store, before replication. A short run misses the compactions of both systems.
//
//	SCRIPTS          join,count,deduplication by default
//	SYSTEMS          flink-rocksdb,weir,weir-kafka by default. The last has its checkpoints in Kafka
//	RATE             the records a second, 1000 by default
//	WARM_SECONDS     the traffic before the measurement, 60 by default
//	MEASURE_SECONDS  the length of the measurement, 900 by default
package everyday
