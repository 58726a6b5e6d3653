// Command peers measures Weir against what people would pick instead: Kafka Streams, Flink, and a franz-go program
// without a framework. `make bench B=peers` runs it, and tests/bench/README.md says how it measures.
// Results, tables and plots go to bench-results/, which git ignores.
//
//	bench-peers -w 1,2                             two workloads
//	bench-peers -add                               go on with what was cut off
//	bench-peers -w 2 -add -repeat 5                more turns of it, until there are five
//	bench-peers -w 9@20ms+100ms                    two intervals between commits
//	bench-peers -w 1 -scale 0.05 -out /tmp/try     a short try after the warm-up, which leaves bench-results/ alone
//	bench-peers -w 1 -systems Weir -perf /tmp -out /tmp/try    a profile of Weir, for perf report
//	bench-peers -redraw                            tables and plots from the results that are there
//
// # The parts
//
// A workload has systems and commit intervals. Each combination is a cell, and each run of a cell
// gives a result (bench.go). If the input is written before the run, the harness samples the
// committed output and the CPU time (watch.go). With paced input, it measures latency (stream.go,
// latency.go). A scaling workload runs only Weir, with several values of one parameter, which are
// called its steps. An oracle checks the output of every run (oracle.go). Results are JSON lines
// (result.go), from which tables and plots are made.
//
// To add a system, write a program for it that copies a topic or counts records by key, and extend
// built.command (system.go).
//
// # Terms
//
// The harness is this program. A turn is one repetition of the cells. A run is void if the system
// has failed or its output is wrong, and then does not count. A run is cut if the harness has
// stopped it before the end of its input. Paced input is sent at a fixed rate during the run. A
// grown workload first builds a large state, and is measured while it updates that state
// (grown.go). workload.go lists the workloads, which results call W1, W2 and so on.
package main
