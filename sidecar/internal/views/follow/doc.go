// Package follow keeps the local index of a view equal to its topic at committed checkpoints.
//
// One goroutine for each view reads the topic up to the ends in a manifest, and then publishes a
// Version. A reader takes the current Version, and never waits for that goroutine.
//
// The end offsets of the topic at a checkpoint are called a cut. A replica is the local index
// together with the offsets up to which it has read. It is loaded first, and published once it has
// reached a cut. A gap is a range of offsets whose records Kafka has removed: by compaction, or by
// trimming the start of the log.
//
// # Compaction
//
// Kafka may remove a record below a cut because of a later record above it. A replica that has
// passed a gap therefore notes the last stable offsets, and is not published before a cut has all
// transactions below them. A gap may also hide a tombstone. A published replica that meets one is
// replaced by a new one, and its last Version is served meanwhile.
//
// Some brokers leave offsets unused. Those are no gaps if the topic's compaction lag covers them.
// Trimmed offsets are no gap if the replica has seen that they held only markers (passMarkers).
//
// # Snapshots
//
// A second goroutine stores a complete Version when the topic has become much longer than the view.
// A snapshot is the result of the topic's records up to some offsets. Rebuilds, rollbacks and edits only
// append records, so they leave it valid. A new replica begins with it if all of this holds:
//
//   - The topic, the ledger, the columns, the formats and the retention are the same (snapshotScope).
//   - Its offsets precede the cut, and its checksum is right.
//   - The topic still has its last record in each partition (checkAnchors).
//   - No gap follows it, because a gap may hide the tombstone of one of its rows.
//
// Otherwise the replica is discarded, and the next one reads the whole topic.
//
// # Retention
//
// The horizon of a Version follows from the newest row and the time of the checkpoint. A replica
// deletes all rows before the horizon, and only then publishes the Version. So all instances have the
// same rows at a checkpoint. A stream resumes from a Mark, which includes the horizon.
//
// The newest row counts even after its deletion. Once compaction has removed it, a load without a
// snapshot has an earlier horizon until an equally new row arrives. A stream that moves there is reset.
package follow
