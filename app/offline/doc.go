// Package offline runs a pipeline in one goroutine, without Kafka and with a virtual clock.
//
// The subtasks, channels and operators are those of a real job. Topics are slices, state is in
// maps, and a checkpoint is a copy of both. The caller appends records, moves the clock, takes
// checkpoints and crashes the job. With Options.Random, the order of the subtasks' turns, the sizes
// of batches and backpressure vary, and a seed repeats a run exactly, unless the pipeline calls a
// service.
//
// A turn is one round of the loop of one subtask. A real job runs its subtasks in parallel, whereas
// this package lets them take turns.
//
// The schedule is the order of those turns. Job.Settle runs turns until no work is left. That is
// not the same as a settled checkpoint, in which the input before the barrier has no results
// outstanding, apart from those that wait for the watermark.
package offline
