package config

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/topology"
)

// The compiler sees an expression with the values of its environment variables. An error that such a
// value causes must name the variable, and must not show the value, which may be a misplaced secret.

// ParseLowered is ParseWith for the file of a lowered script, whose calls of env() have read the
// given variables.
func ParseLowered(text []byte, verbs *topology.Registry, variables envref.Variables) (*Config, error) {
	d := parseDocument("", text)
	d.verbs, d.scriptVariables = verbs, variables
	return d.config(nil)
}

// variables returns Spec.Variables for the keys that have been read.
func (d *document) variables() (byPath map[string]envref.Variables) {
	add := func(path string, list envref.Variables) {
		if len(list) == 0 {
			return
		}
		if byPath == nil {
			byPath = map[string]envref.Variables{}
		}
		byPath[path] = list
	}

	add("", d.scriptVariables)
	if d.script != nil {
		add("", d.script.pipeline.Variables)
	}
	for path, n := range d.nodes {
		if n != nil && lower.IsPipeline(path) {
			add(path, envref.In(n.Value))
		}
	}
	return byPath
}

// withVariables returns the message of an error at a key of an operator. It names the variables of
// that key in place of their quoted values.
func (d *document) withVariables(path, message string) string {
	n := d.nodes[path]
	if n == nil || !strings.HasPrefix(path, "operators.") {
		return message
	}
	for _, v := range envref.In(n.Value) {
		if !strings.Contains(message, "variable "+v.Name) {
			message = strings.ReplaceAll(message, strconv.Quote(v.Value), "${"+v.Name+"}") +
				"; check the environment variable " + v.Name
		}
	}
	return message
}
