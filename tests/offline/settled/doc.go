// Package settled tests that a checkpoint neither publishes nor fails on a part of one change.
//
// One change can take many steps, as when a new exchange rate changes thousands of orders. A
// barrier between those steps meets a result or an error that was never true. A checkpoint is
// settled if the job has finished all work on the records before its barrier.
package settled
