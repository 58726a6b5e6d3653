package admin

// Delivery is one partition of a sink's topic whose records are posted to a service.
type Delivery struct {
	Sink      string `json:"sink"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Cursor is the next offset to deliver. Lag is its distance from the last stable offset.
	Cursor int64 `json:"cursor"`
	Lag    int64 `json:"lag"`
	// Records counts the records that the service has acknowledged.
	Records int64 `json:"records"`
	// Error tells why the cursor does not advance, and BlockedSeconds for how long.
	Error          string  `json:"error,omitempty"`
	BlockedSeconds float64 `json:"blocked_seconds,omitempty"`
	// Refused is the ID of the record on which the service fails, if one record blocks the partition.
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
		{name: "weir_deliver_records_total", counter: true, labels: labels, help: "Delivered records that the service has acknowledged.",
			read: bySink.sum(func(d Delivery) int64 { return d.Records })},
		{name: "weir_deliver_blocked_seconds", labels: labels, help: "Longest time for which the delivery of a partition has been failing; 0 if none fails.",
			read: bySink.most(func(d Delivery) int64 { return int64(d.BlockedSeconds) })},
	}
}
