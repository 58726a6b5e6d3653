package views

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/verbs/delay"
)

// A client that has written an input record may want to read a view that reflects it. For a running
// count, it is enough that a checkpoint has passed the record's offset. For a window it is not,
// because the result waits for the watermark. This file lists the sources of a view, each with the
// reason for such a delay, if there is one.

// inputsOf returns the sources that feed the named streams, each with its delay. It omits sources
// that read a file.
func inputsOf(g *dag.Graph, streams []string) (inputs []viewdef.Input) {
	// delays has an entry for each source and operator whose records reach one of the streams. The
	// entry is the reason for a delay on that way, or "".
	delays := map[string]string{}
	for _, name := range streams {
		delays[name] = ""
	}
	for i := range slices.Backward(g.Operators) {
		o := &g.Operators[i]
		if later, feeds := delays[o.Name]; feeds {
			for _, name := range o.Inputs() {
				delays[name] = cmp.Or(delays[name], later, delayIn(g, o))
			}
		}
	}
	addIntermediateTopics(g, delays)

	for i := range g.Sources {
		s := &g.Sources[i]
		delay, feeds := delays[s.Name]
		// A source that is a table with event time sorts its changes before it applies them, unless
		// it applies them on arrival because no reader needs that order.
		if s.Rows != nil && s.Time.IsEventTime() && !s.RowsOnArrival() {
			delay = cmp.Or(delay, "the changes of "+s.Name+" wait for the watermark")
		}
		if feeds && s.File == nil {
			inputs = append(inputs, viewdef.Input{Source: s.Name, Topic: s.Topic, Delay: delay})
		}
	}
	return inputs
}

// delayIn tells why the effect of a record on o may still be missing after a checkpoint has passed
// the record, or returns "". There are two causes. One is the watermark. The other is a timer: that
// of the verb delay, or of the user's code in a keyed verb that retries or runs asynchronously, such
// as process or call. The verb apply is asynchronous too, and keyed over a table, but its function
// gets only arguments and cannot set timers.
func delayIn(g *dag.Graph, o *dag.OperatorNode) string {
	name := o.Name
	if g.Names != nil {
		name = cmp.Or(g.Names.Items[name].View, name)
	}

	// Three things wait for the watermark. The stage Rows, which stores the results as a table,
	// sorts them if they have event time, unless the planner has let it apply them on arrival
	// (ImmediateRows). A verb whose results the watermark triggers, such as a window, waits
	// (Closes). So does a verb whose results follow the order of event time (FollowsTime).
	sortsRows := o.Rows != nil && o.Out.Timed && !o.Pace.ImmediateRows
	appliesToTable := o.Compiled.Traits.FunctionErrors && o.In.Table
	callsCode := (o.Compiled.Retries || o.Compiled.Async) && !appliesToTable
	switch {
	case o.Closes(), o.FollowsTime(), sortsRows:
		return "the results of " + name + " wait for the watermark"
	case o.Keyed && callsCode, o.Verb == delay.Name:
		return "the results of " + name + " may wait for a timer"
	}
	return ""
}

// addIntermediateTopics follows the topics that the job both writes and reads. If a source in
// delays reads such a topic, all streams that feed the topic are added, with that detour as their
// delay.
func addIntermediateTopics(g *dag.Graph, delays map[string]string) {
	for _, s := range g.Sources {
		if _, feeds := delays[s.Name]; !feeds {
			continue
		}
		for name := range g.Feeding([]string{s.Name}) {
			if name != s.Name {
				delays[name] = cmp.Or(delays[name], "the results pass through the topic "+s.Topic)
			}
		}
	}
}
