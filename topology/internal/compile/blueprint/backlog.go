package blueprint

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// An aggregate normally stores only accumulators, so an edit has no stored input records to
// convert. With a TTL, it also queues input records while it catches up on a backlog, and a
// checkpoint may contain those. This file describes them, so that migrate/waiting can convert them
// or refuse the edit.
//
// For a sum of price by shop, the description may say that the records are rows of (shop, price).
// An edit that also reads note then knows that they lack it.

// Backlog describes the records that can wait in a step because of a TTL. The queue of such a step
// is usually empty. So this description is kept apart from that of the step's state, and an edit
// that changes it is not refused for that reason alone.
type Backlog struct {
	// Values has the format and the columns of the records. It is zero for a join or a merge.
	Values keyed.Values `json:"values,omitzero"`
	// Changes is true if the records are changes of a table, with an old and a new row.
	Changes bool `json:"changes,omitempty"`
	// Unread names the columns that an aggregate upstream has left null because nothing read them.
	Unread []string `json:"unread,omitempty"`
	// Decoded, unless it is nil, names the only fields that a source is sure to have decoded.
	Decoded []string `json:"decoded,omitzero"`
	// Dated names the sources upstream that have time.from. If an edit adds a source to this list or
	// removes one, the times of the waiting records cannot be sorted with those of new ones; see
	// migrate/waiting/clocks.go.
	Dated []string `json:"dated,omitempty"`
}

// backlogsOf describes the records of each dag.Graph.BacklogStep. It returns nil if there is none.
func backlogsOf(b *Blueprint, g *dag.Graph) map[string]Backlog {
	backlogs := map[string]Backlog{}
	for i := range g.Operators {
		if step := g.BacklogStep(&g.Operators[i]); step != "" {
			backlogs[step] = b.DescribeInput(&g.Operators[i])
		}
	}
	if len(backlogs) == 0 {
		return nil
	}
	return backlogs
}

// DescribeInput describes the records that reach o. b must come from Of, because a parsed blueprint
// has no graph.
func (b *Blueprint) DescribeInput(o *dag.OperatorNode) (in Backlog) {
	// skips is true if a source upstream decodes only some fields, so that a record may lack
	// others.
	skips := false
	for _, s := range b.graph.Sources {
		if !b.Reaches(s.Name, o.Inputs()) {
			continue
		}
		skips = skips || s.Decoding.CanSkip() && s.Decoding.Fields != nil
		// Extraction.Program is the compiled time.from.
		if s.Time.IsEventTime() && s.Extraction.Program != nil {
			in.Dated = append(in.Dated, s.Name)
		}
	}
	// A join or a merge has several kinds of input, which its own state describes.
	if o.Sides != nil || o.Merger() != nil {
		return in
	}

	in.Values, in.Changes = keyed.ValuesOf(&o.In), o.In.Table
	for _, column := range o.In.Fields.Columns {
		if column.Unread {
			in.Unread = append(in.Unread, column.Name)
		}
	}
	if skips {
		in.Decoded = o.NeededColumns(verb.Left).Names()
	}
	return in
}

// BacklogIn describes the records that can wait in a step of b because of a TTL, if any can.
func (b *Blueprint) BacklogIn(step string) (Backlog, bool) {
	// A sorted copy is a second run of a step that takes its records in the order of time. That of
	// a running aggregate has the same Backlog as its original. Any other sorted copy waits for the
	// watermark, and has none.
	if o := b.Operator(step); o != nil && o.State != nil {
		step = stepname.Owner(step)
	}
	backlog, found := b.Backlogs[step]
	return backlog, found
}

// ShownTables returns the state tables of a step of b, for the command weir state. The description
// of the state lacks the format of queued records. ShownTables therefore takes the layout of the
// queue's entries (Parts) from the Backlog.
func (b *Blueprint) ShownTables(step string, state verb.State) []verb.TableSpec {
	all := state.Tables()
	backlog, _ := b.BacklogIn(step)
	shown := keyed.QueueTable(keyed.Input{Values: backlog.Values, Changes: backlog.Changes})
	if queue := tables.Find(all, shown.Name); queue != nil && backlog.Values.Format != "" {
		queue.Parts = shown.Parts
	}
	return all
}
