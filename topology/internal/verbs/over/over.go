// Package over defines the verb over, which gives each record results from the other records of its key.
//
// A call is one window function, such as sum(amount).rows(10) or lag(price), and its frame is the
// range of the key's records that it covers. Each key has one main entry in the state, its head.
// The head has a track for each call, with that call's running value. A call whose frame slides
// must later remove old values, so it also keeps them as numbered items in a table of its own. A
// record whose results depend on later records, as with lead, waits in a further table.
//
// A read is an expression over the current record alone. A field of the result combines calls and
// reads (field.go). A range is a frame that is measured in time, and it includes the peers of a
// record, which are the other records of its key with the same time. A record is settled once it
// has the results of its ranges (waiting.go). A *keyed.Call is something else than a call: it is
// one invocation of the handler, for a record or a timer.
package over

import (
	"time"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/pace"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "over", Form: verb.Section,
			Doc: "Emits one row for each record, with results from the other records of its key. Tombstones are ignored.",
			Keys: []verb.Property{{
				Name: "select", Form: verb.Map, Required: true, Changeable: true,
				Doc: "The fields of the row. Each is an expression that may call lag, lead, row_number, rank, dense_rank and the " +
					`aggregate functions. An aggregate covers all records so far, ` +
					`or a frame as in avg(x).rows(3) and avg(x).range("1h").`,
			}, {
				Name: "ttl", Changeable: true,
				Doc: "How long a key is kept after its last record, such as 7d; forever by default. It never cuts a range short.",
			}, {
				Name: "then_by", Form: verb.Strings,
				Doc: "Expressions that order the records of one millisecond, as in match.then_by. " +
					"Those records still tie in a range and in a rank.",
			}},
		},
		Options:  []verb.Property{ordering.Property()},
		Roles:    verb.Roles{"over.select": verb.RoleColumns},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// plan is a compiled operator.
type plan struct {
	fields []field
	calls  []call
	// reads are the expressions that the fields evaluate on the record itself.
	reads []read
	// ordered is true if the records are processed in event time.
	ordered bool
	// thenBy orders the records of one time, and may be nil.
	thenBy top.SortKey
	// ttl is in milliseconds, and 0 means forever.
	ttl int64
	// ahead is the greatest offset of lead.
	ahead int64
	// awaitsPeers is true if a result includes the later records with the same time.
	awaitsPeers bool
	// onlyDurations is true if each frame is a range of time. ttl is then the longest one.
	onlyDurations bool
}

func compile(c *verb.Compiler) verb.Compiled {
	section, arrival := c.Args.Get("over"), ordering.OnArrival(c)
	p := &plan{ordered: c.In.Timed && !arrival}
	output, complete := &verb.Output{Format: format.Row}, true
	for _, arg := range section.Get("select").Items {
		column, ok := compiler{c, p}.field(arg)
		output.Columns, complete = append(output.Columns, column), complete && ok
	}
	if complete && len(p.calls) == 0 {
		c.Errorf(section.Get("select"),
			"has no call such as lag(x) or sum(x).rows(3); use map for fields of the record alone")
	}
	if ttl := section.Get("ttl"); ttl.Given() && ttl.Text != "forever" {
		p.ttl = c.Duration(ttl, time.Millisecond).Milliseconds()
	}
	p.thenBy = top.CompileSortKey(c, section.Get("then_by"))
	if p.thenBy != nil && !p.ordered {
		c.Errorf(section.Get("then_by"), "needs the order of event time; set time on the sources, and remove order: arrival")
	}
	p.measure()
	state := &State{Form: form, Timed: c.In.Timed, Arrival: arrival, TTL: p.ttl, Input: keyed.ValuesOf(&c.In)}
	for _, each := range p.calls {
		state.Calls = append(state.Calls, each.Call)
	}
	return verb.Compiled{
		Output: output, State: state, Time: verb.OnArrivalWithExpiry, Arrival: arrival, ReportsLate: p.ordered,
		// Traits.RejectsCleanly, which says that a rejected record has no effect, is not set. A
		// record whose field fails to compute still enters the frames. Otherwise x - lag(x), which
		// fails on the first record of a key, would fail on every record.
		Traits: verb.Traits{
			Label: "OVER window", Results: verb.OneAtMost, OpaqueValues: true,
			Pace: pace.Needs{Flexible: true, TTL: p.ttl, Order: pace.ByArrival},
		},
		New: p.newOperator,
	}
}

// measure derives from the calls how long records wait, and how long a key is needed. If every
// frame is a range with a duration, the key is useless after the longest of them, which becomes the
// TTL. Otherwise a TTL that the user has set is raised to that duration, so that it never cuts a
// range short.
func (p *plan) measure() {
	longest, onlyDurations := int64(0), true
	for _, c := range p.calls {
		if c.Function == lead {
			p.ahead = max(p.ahead, c.Offset)
		}
		if c.Range {
			longest, p.awaitsPeers = max(longest, c.Size), p.ordered
		}
		onlyDurations = onlyDurations && c.Range && c.Size > 0
	}
	p.onlyDurations = onlyDurations
	if onlyDurations {
		p.ttl = longest
	} else if p.ttl > 0 {
		p.ttl = max(p.ttl, longest)
	}
}
