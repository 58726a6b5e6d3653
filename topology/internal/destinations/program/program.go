// Package program passes records to a destination that a Go program has added with
// weir.WithDestination.
package program

import (
	"slices"

	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// Kind defines the sink option "destination": its keys in a pipeline file, and how it is compiled.
func Kind() kind.Kind { return kind.Kind{Property: property(), Compile: compile} }

func property() verb.Property {
	return verb.Property{
		Name: "destination", Form: verb.Section,
		Doc: "Passes each committed record of the topic to a destination that a Go program has added.",
		Keys: []verb.Property{
			{Name: "name", Required: true, Doc: "The name that the program gave to `weir.WithDestination`."},
			{
				Name: "options", Form: verb.Map, Changeable: true, Secret: true,
				Doc: "Settings of the destination. Weir never prints or stores them.",
			},
		},
	}
}

// Compiled implements kind.Compiled.
type Compiled struct{ *custom.Target }

// Describe implements kind.Compiled. If the sink writes only tables, the target is Keyed, which means
// that the destination needs only the last record of each key.
func (t Compiled) Describe() destination.Target {
	return destination.Target{
		Label: t.Name, Summary: t.Name, Batch: customBatch, Keyed: t.OnlyTables,
		Open: func(env destination.Env) destination.Destination {
			return &customDestination{target: t.Target, logger: env.Logger}
		},
	}
}

func compile(c *kind.Compiler, given verb.Arg, sink *kind.Sink) kind.Compiled {
	hasStream := slices.ContainsFunc(sink.Inputs, func(in kind.Input) bool { return !in.Shape.Table })
	t := &custom.Target{Options: map[string]string{}, OnlyTables: !hasStream}
	for _, option := range given.Get("options").Items {
		t.Options[option.Name] = option.Text
	}

	name := given.Get("name")
	var names []string
	for _, added := range c.Added {
		names = append(names, added.Name)
		if added.Name == name.Text {
			t.Kind = added
		}
	}

	if names == nil {
		c.Errorf(name, "this program has no destinations; add one with weir.WithDestination")
	} else if t.Open == nil {
		c.Errorf(name, "%q is not a destination of this program%s", name.Text, args.OneOf(name.Text, names))
	}
	return Compiled{t}
}
