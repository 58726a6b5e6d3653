package task

// Waiting returns the number of records that wait in the subtask: in its input channels, in its
// channels to other instances, in replay queues, and for the reply of a service. Records in the
// state of an operator do not count. The parts are read one after another, so the sum is exact only
// while no record moves. Any goroutine may call it.
func (s *Subtask) Waiting() (records int64) {
	for _, c := range s.chains {
		records += c.aheadRecords.Load()
		for i := range c.inputs {
			records += c.inputs[i].channel.Records()
		}
		for _, out := range c.out {
			if out.Leaves() { // any other channel is the input of a subtask in this process
				records += out.Records()
			}
		}
	}
	for i := range s.stats.Steps {
		records += s.stats.Steps[i].Waiting.Load()
	}
	return records
}
