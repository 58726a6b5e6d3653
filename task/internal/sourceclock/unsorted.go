package sourceclock

// slightDisorder is in milliseconds. A record counts as unsorted if it lags behind the greatest time
// of its partition by more than the source's disorder plus slightDisorder.
const slightDisorder = 60_000

// Unsorted describes the records of a partition that were far behind its greatest event time.
//
// A rebuild estimates the times of the records that Kafka has deleted from the first ones that
// remain. If those are far behind, the deleted records may be much more recent than they suggest.
// The job therefore notes such records while it runs.
type Unsorted struct {
	Source    string
	Partition int32
	// First and Last are the offsets of the first and the last of the Records.
	First, Last, Records int64
	// Lag is the greatest lag among these records, in milliseconds. Greatest is the partition's
	// greatest event time when the record at Last was read.
	Lag, Greatest int64
}

// noteUnsorted adds a record that is lag milliseconds behind the partition.
func (p *partition) noteUnsorted(offset, lag int64) {
	u := &p.unsorted
	if u.Records == 0 {
		u.First = offset
	}
	u.Last, u.Lag, u.Greatest = offset, max(u.Lag, lag), p.clock.Greatest
	u.Records++
}

// TakeUnsorted returns an entry for each partition of a stream that has had records far behind its
// greatest event time since the last call. Tables are left out.
func (c *Clock) TakeUnsorted() (list []Unsorted) {
	for _, p := range c.partitions {
		if u := p.unsorted; u.Records > 0 && !p.source.table {
			u.Source, u.Partition = c.opts.Plan.Sources[p.at.Source].Name, p.at.Partition
			list = append(list, u)
			p.unsorted = Unsorted{}
		}
	}
	return list
}
