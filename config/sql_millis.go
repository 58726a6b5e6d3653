package config

import (
	"slices"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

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
