// Package record defines the value types that the other packages share: records, batches, barriers,
// key groups, partitions and positions. It does no I/O.
//
// "The plan" is the compiled form of a job, with its sources, operators and the edges between them.
// time.go explains due times, origins and stamps, and front.go explains fronts.
package record
