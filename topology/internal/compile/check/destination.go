package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// A section such as postgres: {table: totals} makes the job copy a sink's topic to a destination.
// Each kind of destination checks its own section. This file calls those checks, and enforces the
// rules for all kinds: a sink has at most one destination, and a topic is copied to at most one.

// destination compiles the section of s that selects a destination, if it has one. valid is true if
// the rest of the sink has compiled. Otherwise the section is still checked, but without the types
// of the sink's keys and fields.
func (c *compilation) destination(path string, s written.SinkSpec, sink *dag.SinkNode, valid bool) {
	// omits is true if the sink leaves out fields with the option omit, which not all kinds allow.
	omits := slices.ContainsFunc(sink.Inputs, func(in dag.SinkInput) bool { return in.Omission != nil })
	for _, k := range c.graph.Verbs.DestinationKinds() {
		given := s.Section(k.Name)
		if !given.Given() {
			continue
		}

		compiler := c.destinationCompiler()
		given.Path = path + "." + k.Name
		// args.Check validates the section against the options that the kind declares.
		given = args.Check(compiler.Errorf, given, c.destinationKeys(k))
		c.checkOnlyDestination(compiler.Errorf, given, k.Name, sink)

		sink.Destination, sink.DestinationKey = k.Compile(compiler, given, c.describeSink(sink, valid)), k.Name
		if omits && !k.AllowsOmit {
			c.fault(path+".omit", "cannot stand beside %s; remove the fields with a map", k.Name)
		}
	}
}

// destinationKeys returns the options that the section of k may have. SkipSecrets marks a graph
// that will not run, so the options with the destination's address are then not required.
func (c *compilation) destinationKeys(k kind.Kind) []verb.Property {
	keys := slices.Clone(k.Keys)
	for i := range keys {
		if c.spec.SkipSecrets && slices.Contains(k.Address, keys[i].Name) {
			keys[i].Required = false
		}
	}
	return keys
}

// checkOnlyDestination reports an error if the sink or its topic has another destination. key is
// the name of the section given, such as postgres. ReadingBack lists the sinks so far that have a
// destination.
func (c *compilation) checkOnlyDestination(errorf args.Errorf, given verb.Arg, key string, sink *dag.SinkNode) {
	if other := sink.DestinationKey; other != "" {
		errorf(given, "a sink has one destination; move %s or %s to a second sink with its own topic", other, key)
	}

	for _, other := range c.graph.ReadingBack() {
		if other.Topic == sink.Topic {
			errorf(given, "sink %s already delivers all records of %s, expected another topic", other.Name, sink.Topic)
		}
	}
}

// destinationCompiler returns the callbacks through which a destination compiles expressions and
// reports errors. Earlier shows it the destinations compiled so far, and Added has the kinds that a
// Go program has registered.
func (c *compilation) destinationCompiler() *kind.Compiler {
	// Only the method errorf of once is used, which reports at most one error for each path.
	once := verbCompilation{compilation: c, firstFault: len(c.faults)}
	compiler := &kind.Compiler{
		Values: &verb.Compiler{Errorf: once.errorf, Network: c.spec.Network}, Errorf: once.errorf, Expression: c.compile,
		Added: c.graph.Verbs.Destinations(), SchemasLoaded: c.schemas.Active(), SkipsSecrets: c.spec.SkipSecrets,
		Refuse: func(path, message string) { c.fault(path, "%s", message) },
		Warn: func(path, message string) {
			c.graph.Warnings = append(c.graph.Warnings, written.Fault{Path: path, Message: message})
		},
	}

	for _, s := range c.graph.ReadingBack() {
		compiler.Earlier = append(compiler.Earlier, kind.OfSink{Sink: s.Name, Compiled: s.Destination})
	}
	return compiler
}

// checkWritersOfDestinations lets each destination check all sinks that write to its topic. A
// destination copies the whole topic, so it also gets the records of other sinks. Only a kind that
// implements WriterChecker takes part.
func (c *compilation) checkWritersOfDestinations() {
	if len(c.faults) > 0 { // a sink may lack its inputs
		return
	}

	for _, reader := range c.graph.ReadingBack() {
		checker, checks := reader.Destination.(kind.WriterChecker)
		for i := range c.graph.Sinks {
			if writer := &c.graph.Sinks[i]; checks && writer.Topic == reader.Topic {
				// The pipeline has no errors so far, so the writer is valid.
				checker.CheckWriter(c.destinationCompiler(), reader.Name, c.describeSink(writer, true))
			}
		}
	}
}
