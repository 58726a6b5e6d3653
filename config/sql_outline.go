package config

import (
	"path/filepath"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sql/outline"
	"github.com/weirstream/weir/sql/syntax"
)

// ScriptOutline returns the script as the web page shows it: its statements, each with the sources,
// operators and sinks that it defines. It is the value for admin.Options.Script, and nil without a
// script.
func (c *Config) ScriptOutline() *jobstatus.Script {
	if c.doc == nil || c.doc.script == nil || c.Graph == nil {
		return nil
	}

	s := c.doc.script
	return outline.Of(filepath.Base(s.name), s.linesBefore+1, s.text, c.nodesInScript())
}

// nodesInScript returns the places of the nodes that the script defines, by their IDs in the status.
func (c *Config) nodesInScript() map[string]syntax.Pos {
	places := map[string]syntax.Pos{}
	// written has the nodes of the Spec, as opposed to those that the pipeline compiler adds.
	written := map[string]bool{}
	add := func(id, path string) {
		written[id] = true
		if at, found := c.doc.script.pipeline.ItemPos(path); found {
			places[id] = at
		}
	}

	for _, s := range c.Spec.Sources {
		add(s.Name, "sources."+s.Name)
	}
	for _, o := range c.Spec.Operators {
		add(o.Name, "operators."+o.Name)
	}
	for _, s := range c.Spec.Sinks {
		add(jobstatus.SinkID(s.Name), "sinks."+s.Name)
	}

	// An operator that the compiler has added belongs to the statement of its input.
	for _, o := range c.Graph.Operators {
		if at, found := places[o.From[0]]; found && !written[o.Name] {
			places[o.Name] = at
		}
	}
	return places
}
