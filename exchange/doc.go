// Package exchange moves batches and barriers between subtasks, in order and with bounded memory.
//
// A Channel leads from one subtask to another and has one sender and one receiver. Neither ever
// blocks. The sender checks Full before it takes on work whose results go into the channel, and the
// receiver polls. Each side is woken when it can continue. Barriers share the queue with batches,
// which preserves their position among the records. A full channel applies backpressure to its
// sender. That cannot deadlock, because downstream chains never wait for upstream ones (see package
// task).
//
// A Mesh has the channels of one process. A channel to another instance has one end in each
// process. A Link multiplexes all channels between two instances over one connection, in frames of
// about frameSize. It serves the channels round-robin, with credit-based flow control for each, so
// that no channel blocks another.
//
// A link's view of one end of such a channel is called a half (half.go). Credit is the number of
// bytes that the receiver has allowed the sender to send. The window of a channel is the number of
// queued bytes at which it is full (window.go). A barrier overtakes when it moves ahead of queued
// records, as in Flink's unaligned checkpoints (overtake.go).
//
// Input from a peer is validated before use. There are limits on the frame size, on queued
// barriers, on credit, and on the length of a stall within a frame.
package exchange
