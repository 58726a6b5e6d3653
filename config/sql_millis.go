package config

import (
	"slices"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// cutDigitsOfScript concerns a pipeline file that includes a script with timestamps finer than
// milliseconds; spec.InMillis is set for such a script. The key excess_digits of a sink decides
// about digits that its schema or column cannot keep. Its default is refuse in YAML and cut in SQL.
// This function sets cut for the sinks of the file that do not have the key, so that they treat the
// script's timestamps as its own sinks do.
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
