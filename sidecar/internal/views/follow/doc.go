// Package follow keeps the local index of a view equal to its topic at committed checkpoints.
//
// One goroutine for each view reads the topic up to the ends in a manifest, and then publishes a
// Version. A reader takes the current Version, and never waits for that goroutine.
//
// # Compaction
//
// Kafka may remove a record below a cut because of a later record above it. A replica that has
// passed a gap therefore notes the last stable offsets, and is not published before a cut has all
// transactions below them. A gap may also hide a tombstone. A published replica that meets one is
// replaced by a new one, and its last Version is served meanwhile.
//
// Some brokers leave offsets unused. Those are no gaps if the topic's compaction lag covers them.
package follow
