package offline

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Lookup is an operator of a topology.Spec that reads a database table or an API.
type Lookup struct {
	Operator, Table string
	// section points to the operator's option "lookup" in the Spec. StandIn changes it.
	section *verb.Arg
}

// Lookups returns the lookups of spec.
func Lookups(spec *topology.Spec) (list []Lookup) {
	for _, o := range spec.Operators {
		for i, a := range o.Args {
			table := cmp.Or(a.Get("postgres").Get("table").Text, a.Get("mysql").Get("table").Text,
				a.Get("api").Get("name").Text)
			if a.Name == "lookup" && table != "" {
				list = append(list, Lookup{Operator: o.Name, Table: table, section: &o.Args[i]})
			}
		}
	}
	return list
}

const standInKey = "stand_in"

// Connects reports whether the operator reads the real table.
func (l Lookup) Connects() bool { return l.section.Get(standInKey).Text == "" }

// StandIn replaces the database table by rows, which has a JSON object on each line. It changes the
// Spec, and so affects the graphs that are compiled from it afterwards.
func (l Lookup) StandIn(rows []byte) {
	others := slices.DeleteFunc(slices.Clone(l.section.Items), func(a verb.Arg) bool { return a.Name == standInKey })
	text := string(rows) + "\n" // an empty text would count as absent
	l.section.Items = append(others, verb.Arg{Name: standInKey, Text: text})
}
