package check

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// checkedSpec returns o with all arguments in Args, where they have their paths.
func checkedSpec(o written.OperatorSpec, checked verb.Arg) *written.OperatorSpec {
	return &written.OperatorSpec{
		Name: o.Name, Previously: o.Previously, From: o.From, Key: o.Key, Table: o.Table,
		OnError: o.OnError, DeadLetter: o.DeadLetter, Args: checked.Items,
	}
}

// Recompile compiles the operators of g with other spellings, and returns nil if that fails. The
// result has no sinks. It shares the compiled sources with g, so no schema is loaded again. It also
// shares the marks, which tell the columns that the job will store. The readers of an omitted
// operator, which must have one input, read that input.
func Recompile(g *dag.Graph, list []Respelling, omitted ...string) *dag.Graph {
	texts := map[string]string{}
	for _, r := range list {
		texts[r.Path] = r.Text
	}
	c := compilation{
		spec: written.Spec{Job: g.Job, SkipSecrets: true},
		graph: &dag.Graph{
			Job: g.Job, Sources: slices.Clone(g.Sources), Verbs: g.Verbs, Marks: g.Marks, TextLimit: g.TextLimit,
		},
		streams: map[string]*format.Shape{},
	}
	c.graph.Settings = g.Settings
	c.graph.Unquoted = g.Unquoted
	for _, s := range g.Sources {
		c.spec.Sources = append(c.spec.Sources, written.SourceSpec{Name: s.Name})
		c.known, c.streams[s.Name] = append(c.known, s.Name), &s.Shape
	}
	for _, o := range g.Operators {
		if o.Branch || slices.Contains(omitted, o.Name) {
			continue
		}
		spec := *o.Spec
		spec.From = slices.Clone(spec.From)
		for i := range spec.From {
			for slices.Contains(omitted, spec.From[i]) {
				spec.From[i] = g.Operator(spec.From[i]).From[0]
			}
		}
		spec.Key, spec.Args = cmp.Or(texts[KeyPath(&o)], spec.Key), args.Replace(spec.Args, texts)
		if o.Key == nil && spec.Key != "" { // the key stays, but may lose the name that spec.Key calls it by
			spec.Key = dag.RecordKey
		}
		c.known, c.spec.Operators = append(c.known, o.Name), append(c.spec.Operators, spec)
	}
	c.operators()
	if len(c.faults) > 0 {
		return nil
	}

	for i := range c.graph.Operators {
		o := &c.graph.Operators[i]
		o.Pace.Prompt = g.Stream(o.Name).Pace.Prompt // it depends on the sinks
	}
	c.graph.Complete()
	return c.graph
}

// A blueprint describes a pipeline in texts that quote its expressions and durations. To compare by
// meaning, the new pipeline is compiled again with each stored spelling that means the same, and
// that blueprint is compared. The recompiled graph is never run or stored. See docs/internals/compiler.md.

// Respelling is another text for the key or the argument at a path of the pipeline file.
type Respelling struct{ Path, Text string }

// KeyPath returns the path of the key of o in the pipeline file.
func KeyPath(o *dag.OperatorNode) string { return "operators." + o.Name + ".key" }
