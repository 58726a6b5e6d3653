// Package kind is the contract between the compiler and a built-in destination. Package destination
// has the contract of the running job.
//
// A sink writes records to a Kafka topic. A destination, such as a database or files, gets a copy of
// that topic. It is configured by a section of the sink in the pipeline file.
package kind

import (
	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// Kind is a built-in destination.
type Kind struct {
	// Property is the key of a sink that selects the destination. It must be a verb.Section.
	verb.Property
	// Address lists the keys that only a running job needs. A trial run, which tries a pipeline
	// without deploying it, accepts unset variables there.
	Address []string
	// InTrials is true if a trial run keeps the section. Other destinations are left out of it.
	InTrials bool
	// AllowsOmit is true if a sink with this destination may also have omit, which leaves fields
	// out of its values.
	AllowsOmit bool
	// Compile checks the values of the section. It does no I/O, and has a result even after an error.
	Compile func(c *Compiler, given verb.Arg, sink *Sink) Compiled
}

// Compiled is the compiled section of one sink.
type Compiled interface {
	// Describe returns the properties of the destination. It may be called at any time, and must be
	// cheap.
	Describe() destination.Target
}

// WriterChecker is an optional interface of a Compiled. Several sinks may write to one topic, and
// the destination gets the records of all. Package check tests for this interface, and lets the
// destination check each of those sinks. Without it, the destination sees only its own, in Compile.
type WriterChecker interface {
	// CheckWriter checks one sink that writes to the topic, which may be the destination's own sink.
	// reader is the name of that own sink. CheckWriter is called only if all sinks are valid.
	CheckWriter(c *Compiler, reader string, writer *Sink)
}

// ValueChecker is an optional interface of a Compiled. It lets each sink of the topic refuse a value
// that the destination could never take, so that the record goes to on_error.
type ValueChecker interface {
	// ValueCheck returns a new check of encoded values, or nil. The check belongs to one goroutine.
	ValueCheck() func(value []byte) error
}

// Compiler is what the compiler offers to a destination.
type Compiler struct {
	// Values reads numbers and durations. It has no input, and compiles no expressions.
	Values *verb.Compiler
	// Errorf reports an error in a key. Only the first error of each key is kept.
	Errorf args.Errorf
	// Refuse reports an error, and Warn a warning, for the key at path. Unlike Errorf, they keep
	// every message.
	Refuse, Warn func(path, message string)
	// Expression returns nil if it has reported an error.
	Expression func(path string, scope *expression.Scope, text string) *expression.Program

	// Earlier has the destinations of the sinks that are compiled already.
	Earlier []OfSink
	// Added has the destinations of weir.WithDestination.
	Added []custom.Kind
	// SchemasLoaded is false while the compiler has not read the schema registry.
	SchemasLoaded bool
	// SkipsSecrets is true for a graph that will not run. An address or a secret may then be missing.
	SkipsSecrets bool
}

// OfSink is a destination with the name of its sink.
type OfSink struct {
	Sink     string
	Compiled Compiled
}
