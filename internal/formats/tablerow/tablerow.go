// Package tablerow describes the stored rows of a table source apart from their stored form. A
// rebuild reads them in this form to compare the tables of its replay with those of the job.
package tablerow

// Row is what a checkpoint has for one key of a table.
type Row struct {
	Key []byte
	// JSON is nil if the key is deleted or Unsettled.
	JSON []byte
	// Version identifies the record that has written or deleted the row.
	Version Version
	// Unsettled is true for a change of the key that the job has read and not yet applied. The key
	// may have further Rows in the same checkpoint.
	Unsettled bool
}

// Version identifies an input record.
type Version struct {
	// Partition is negative if the record is unknown, as for a row that was stored without it.
	Partition int64
	// Offset is negative if the table orders the changes of this key by Time. It then identifies the
	// topic among those of a pattern.
	Offset int64
	// Time is the greatest timestamp of the key in its partition, if Offset is negative.
	Time int64
}
