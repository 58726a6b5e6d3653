package stored

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// After an edit, an in-flight record may not fit the step that it was going to. It still has the
// partition and offset of its input record, which can be read again and sent through the new steps.
// This file decides for which records that is safe. originals.go fetches them.

// claim is a request to read again the input record from which an in-flight record came.
type claim struct {
	// at and offset locate the input record. due is the due time of the in-flight record.
	at          record.SourcePartition
	offset, due int64
	// addresses are the destinations in the new plan that must get the input record.
	addresses []string
	// destination is where the in-flight record was going in the stored plan.
	destination string
}

// claims collects, for each stored destination, the claims for its in-flight records, and the
// reason why those records cannot be read again, if there is one.
type claims struct {
	rules     *topology.Rereading
	lists     map[string][]claim
	obstacles map[string]error
}

var errRemovedSource = errors.New("their source is gone")

// detachRereadable handles the in-flight records whose destination does not fit the plan. If their
// input records can replace them, it takes them out of Files, and returns a claim for each. The
// in-flight records further upstream are then read again too, to keep their order.
//
// If that is not possible, it tries to redirect the records to the step that follows their
// destination. If that fails too, they stay in Files, and obstacle says why.
func (f InFlight) detachRereadable(
	ctx context.Context, plan *topology.Plan, rules *topology.Rereading,
) (all []claim, obstacle string, _ error) {
	names := f.destinations()
	stale := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, fits := plan.Destination(name)
		return fits
	})
	c := claims{rules: rules, lists: map[string][]claim{}, obstacles: map[string]error{}}
	// rules is nil if the stored pipeline allows no reading again; see topology.Plan.Rereading.
	if len(stale) == 0 || c.rules == nil {
		return nil, "", nil
	}

	for i := range f.Files {
		h := &f.Files[i]
		err := f.read(ctx, h, func(channel int, r *record.Record) { c.add(plan, h, h.Channels[channel].Into, *r) })
		if err != nil {
			return nil, "", err
		}
	}

	for _, name := range stale {
		// The records further upstream are newer, and must not overtake these.
		group := slices.DeleteFunc(slices.Clone(names), func(other string) bool {
			return other != name && !c.rules.Precedes(other, name)
		})
		if i := slices.IndexFunc(group, func(n string) bool { return c.obstacles[n] != nil }); i >= 0 {
			if next := c.rules.Replacement(name, names); next != "" {
				f.replace(name, next)
			} else {
				obstacle = c.obstacles[group[i]].Error()
			}
			continue
		}

		for _, member := range group {
			all = append(all, c.lists[member]...)
			delete(c.lists, member)
			f.replace(member)
		}
	}
	return all, obstacle, nil
}

// add makes a claim for the in-flight record r of the file h, once for each of its destinations. If
// the input record cannot replace r for a destination, it notes that obstacle instead.
func (c *claims) add(plan *topology.Plan, h *record.InFlight, destinations []string, r record.Record) {
	// r.Source is an index into the sources of the stored job, and is negative for a record without
	// an input record. It becomes an index into the sources of the plan.
	hadSource := r.Source >= 0
	if hadSource {
		r.Source = int32(plans.SourceIndex(plan, h.Sources[r.Source]))
	}

	for _, name := range destinations {
		if hadSource && r.Source < 0 {
			c.obstacles[name] = errRemovedSource
		}
		if c.obstacles[name] != nil {
			continue
		}

		next := claim{
			at: record.SourcePartition{Source: r.Source, Partition: r.Partition}, offset: r.Offset, due: r.Due(),
			destination: name,
		}
		next.addresses, c.obstacles[name] = c.rules.Addresses(name, &r)
		c.lists[name] = append(c.lists[name], next)
	}
}

// destinations returns the sorted names of all destinations in Files.
func (f InFlight) destinations() []string {
	names := map[string]bool{}
	for _, h := range f.Files {
		for _, c := range h.Channels {
			for _, name := range c.Into {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// replace redirects the records of a destination in Files to the destinations in by. If by is
// empty, the destination is only removed.
func (f InFlight) replace(destination string, by ...string) {
	for _, h := range f.Files {
		for i := range h.Channels {
			c := &h.Channels[i]
			if at := slices.Index(c.Into, destination); at >= 0 {
				c.Into = slices.Concat(c.Into[:at], by, c.Into[at+1:])
			}
		}
	}
}

// read visits the records of the file h.
func (f InFlight) read(ctx context.Context, h *record.InFlight, visit func(channel int, r *record.Record)) error {
	file, err := f.Content(ctx, h.Blob)
	if err != nil {
		return fmt.Errorf("reading the in-flight records of %s: %w", f.From, err)
	}

	err = exchange.ReadRecords(file, func(channel uint32, b *record.Batch) error {
		if int(channel) >= len(h.Channels) {
			return fmt.Errorf("records of channel %d of %d", channel, len(h.Channels))
		}
		for i := range b.Records {
			if source := b.Records[i].Source; int(source) >= len(h.Sources) {
				return fmt.Errorf("a record of source %d of %d", source, len(h.Sources))
			}
			visit(int(channel), &b.Records[i])
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%w: %s: %w", statestore.ErrCorrupt, h.Blob.Name, err)
	}
	return nil
}
