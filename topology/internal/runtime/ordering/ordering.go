// Package ordering defines the option order, which several verbs share. It chooses whether an
// operator sorts its records by event time, and so waits for the watermark, or takes them as they
// arrive. Sorter and Waiting tell the planner what an operator does with the order of its records.
package ordering

import "github.com/weirstream/weir/topology/verb"

// Option is the key that chooses the order in which an operator processes its records.
const Option = "order"

// The values of Option.
const eventTime, arrival, onDemand = "event_time", "arrival", "on_demand"

// Property describes Option.
func Property() verb.Property {
	return verb.Property{
		Name: Option, Enum: []string{eventTime, arrival, onDemand}, Changeable: true,
		Doc: "The order in which the operator processes an input with event time. " +
			"event_time (the default) buffers records until " +
			"the watermark has passed, so the results do not depend on timing. arrival emits results at once. " +
			"It is for deduplicate, over, " +
			"match, aggregate and top without a window, inner joins of two streams, and joins with ttl. " +
			"on_demand, for aggregate and for top with output: rows, " +
			"is event_time for the readers that need that order, and arrival for the " +
			"others. It needs sources with time.order: on_demand. " +
			"A filter takes its records on arrival, and with event_time it sorts those of each key.",
	}
}

// OnArrival reports whether the operator processes an input with event time on arrival. It reports
// a validation error if the operator asks for event time and its input has none. It also refuses
// on_demand, so an operator that supports that value must check OnDemand first.
func OnArrival(c *verb.Compiler) bool {
	a := c.Args.Get(Option)
	if a.Text == eventTime && !c.In.Timed {
		c.Errorf(a, "%s needs an input with event time; set time on its sources, or remove %s", eventTime, Option)
	}
	if a.Text == onDemand {
		c.Errorf(a, "%s is only for aggregate and top.output: rows; expected %s or %s", onDemand, eventTime, arrival)
	}
	return a.Text == arrival && c.In.Timed
}

// InEventTime reports whether the arguments of an operator ask for the order of event time.
func InEventTime(args []verb.Arg) bool { return verb.Arg{Items: args}.Get(Option).Text == eventTime }

// OnDemand reports whether the arguments of an operator have order: on_demand. The operator then
// sorts by event time only for those operators downstream that need that order.
func OnDemand(args []verb.Arg) bool { return verb.Arg{Items: args}.Get(Option).Text == onDemand }

// Refuse reports a validation error if the operator has Option. The last two arguments go into the
// message: the kind of operator, such as "a window", and the reason why its order is fixed.
func Refuse(c *verb.Compiler, what, why string) {
	if a := c.Args.Get(Option); a.Given() {
		c.Errorf(a, "cannot be used with %s, %s; remove %s", what, why, Option)
	}
}

// RefuseForWindow reports a validation error if an operator with a window has the option order.
func RefuseForWindow(c *verb.Compiler) {
	Refuse(c, "a window", "which closes when the watermark has passed it")
}

// RefuseForTable reports a validation error if an operator that reads a table has the option order.
func RefuseForTable(c *verb.Compiler) {
	Refuse(c, "a table", "whose changes follow the watermark if its source has time, and their arrival otherwise")
}

// AsksForArrival reports whether the arguments of an operator have order: arrival.
func AsksForArrival(args []verb.Arg) bool { return verb.Arg{Items: args}.Get(Option).Text == arrival }
