package change

// ScannedPartition is the record.Record.Partition of a stored row that a backfill emits. The row is
// older than all changes that follow it, although its timestamp is that of the scan.
const ScannedPartition = -2
