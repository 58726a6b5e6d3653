package notice

// Line is a notice for people, in the log or in the summary of weir dev.
type Line struct {
	Text string
	// Warning is false for what a correct pipeline also does.
	Warning bool
	// Example may quote a record. Topic is empty if no single input record is the example.
	Example   string
	Topic     string
	Partition int32
	Offset    int64
}

// Attributes returns the example as arguments of a slog.Logger.
func (l Line) Attributes() (args []any) {
	if l.Topic != "" {
		args = append(args, "topic", l.Topic, "partition", l.Partition, "offset", l.Offset)
	}
	if l.Example != "" {
		args = append(args, "example", l.Example)
	}
	return args
}
