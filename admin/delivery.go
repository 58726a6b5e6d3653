package admin

// Delivery is one partition of a sink's topic whose records go to a destination.
type Delivery struct {
	Sink      string `json:"sink"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Destination is postgres, files or destination, and empty for a service.
	Destination string `json:"destination,omitempty"`
	// Cursor is the next offset to deliver. Lag is its distance from the last stable offset. They are
	// -1 and 0 until a database has reported its stored offset.
	Cursor int64 `json:"cursor"`
	Lag    int64 `json:"lag"`
	// Buffered is the part of Lag that has been read, and waits for the next roll of files.
	Buffered int64 `json:"buffered,omitempty"`
	// Records counts the records that the destination has acknowledged.
	Records int64 `json:"records"`
	// Rejected counts the records that the destination has set aside.
	Rejected int64 `json:"rejected,omitempty"`
	// Error tells why the cursor does not advance, and BlockedSeconds for how long.
	Error          string  `json:"error,omitempty"`
	BlockedSeconds float64 `json:"blocked_seconds,omitempty"`
	// Refused is the ID of the record on which the destination fails, if one record blocks the partition.
	Refused string `json:"refused,omitempty"`
}

func deliverySeries() []series {
	bySink := group[Delivery]{
		items:  func(s *Status) []Delivery { return s.Deliveries },
		labels: func(d Delivery) []string { return []string{d.Sink} },
	}
	labels := []string{"sink"}
	return []series{
		{name: "weir_deliver_lag", labels: labels, help: "Committed offsets of a sink's topic that are not delivered yet, including transaction markers.",
			read: bySink.sum(func(d Delivery) int64 { return d.Lag })},
		{name: "weir_deliver_records_total", counter: true, labels: labels, help: "Delivered records that the service has acknowledged, the database has committed, or a sink has taken for its files.",
			read: bySink.sum(func(d Delivery) int64 { return d.Records })},
		{name: "weir_deliver_rejected_total", counter: true, labels: labels, help: "Refused records that a sink has written to its table or directory of rejects.",
			read: bySink.sum(func(d Delivery) int64 { return d.Rejected })},
		{name: "weir_deliver_blocked_seconds", labels: labels, help: "Longest time for which the delivery of a partition has been failing; 0 if none fails.",
			read: bySink.most(func(d Delivery) int64 { return int64(d.BlockedSeconds) })},
	}
}
