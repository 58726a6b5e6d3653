package offline

import (
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A real job keeps its number of key groups while it has in-flight records. A test must be able to
// change that number in the backlog of a TTL, to check how the waiting records are converted. The
// outputs hold rows then, so this file moves those rows to the new key groups.

// regroupRows moves the in-flight records of c to the key groups of plan, if all are for topics.
func (c *checkpoint) regroupRows(plan *topology.Plan) (err error) {
	if c.groups == plan.Groups {
		return nil
	}

	var partitions []int32
	for _, f := range c.inFlight {
		into := f.Handle.Channels[0].Into
		if len(into) != 1 {
			return nil
		}
		d, ok := plan.Destination(into[0])
		if !ok || d.Target.Kind != topology.ToOutput {
			return nil
		}
		partitions = append(partitions, plan.Outputs[d.Target.Index].Partitions)
	}

	for i, n := range partitions {
		if c.inFlight[i].File, err = regroupFile(c.inFlight[i].File, c.groups, plan.Groups, n); err != nil {
			return err
		}
	}
	c.groups = plan.Groups
	return nil
}

// regroupFile gives each record a key group that leads to the same one of a topic's partitions.
func regroupFile(file []byte, from, to int, partitions int32) (regrouped []byte, _ error) {
	err := exchange.ReadRecords(file, func(number uint32, b *record.Batch) (err error) {
		for i := range b.Records {
			if r := &b.Records[i]; r.Group == record.GroupOf(r.Key, from) {
				r.Group = record.GroupOf(r.Key, to)
			} else if r.Group != record.NoGroup {
				r.Group %= record.KeyGroup(partitions)
			}
		}
		regrouped, err = exchange.AppendRecords(regrouped, number, b.Records)
		return err
	})
	return regrouped, err
}
