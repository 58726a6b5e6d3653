// Package record defines the value types that the other packages share: records, batches, barriers,
// key groups, partitions and positions. It does no I/O.
package record
