package config

import (
	"slices"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// inMillis returns spec.InMillis.
func (d *document) inMillis(spec topology.Spec) *topology.MillisForm {
	if d.script == nil || d.script.pipeline.InMillis == nil {
		return nil
	}
	other := *d
	other.script = new(*d.script)
	other.script.pipeline = d.script.pipeline.InMillis
	other.script.pipeline.NameTopics(spec.Job)

	cut := other.specOf(other.script.pipeline)
	spec.Operators = slices.Concat(spec.Operators, cut.Operators)
	cut.Places, cut.Names, cut.Reordering = other.script.places(), other.script.names(spec), other.reordering(spec)
	return &topology.MillisForm{Written: d.specOf(d.script.pipeline), Cut: cut}
}

// cutDigitsOfScript gives the sinks of the file the excess_digits of SQL, if the script has such digits.
func (d *document) cutDigitsOfScript(spec *topology.Spec) {
	const key = "excess_digits"
	if spec.InMillis == nil {
		return
	}

	for i, s := range spec.Sinks {
		ofFile := d.lines[join("sinks", s.Name)] > 0
		if ofFile && !slices.ContainsFunc(s.Encoding, func(a verb.Arg) bool { return a.Name == key }) {
			spec.Sinks[i].Encoding = append(s.Encoding, verb.Arg{Name: key, Path: "sinks." + s.Name + "." + key, Text: "cut"})
		}
	}
}
