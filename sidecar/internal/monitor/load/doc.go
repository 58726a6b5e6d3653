// Package load describes a pipeline for the status, and measures how hard each of its nodes works.
//
// A node is a source, an operator or a sink of the pipeline file. The plan has several steps for
// it, which may lie in different chains. A [Meter] samples the probes of the subtasks from a
// goroutine of its own, so the subtasks read no clock, and it attributes the samples to nodes.
//
// A probe (task.Probe) shows which step a subtask is running, and the obstacle of each chain. An
// obstacle is what keeps a chain from taking records, such as a full sink. Chain 0 reads the
// sources.
package load
