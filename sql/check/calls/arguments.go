package calls

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
)

// param is a parameter of a function.
type param struct {
	name     string
	kind     paramKind
	optional bool
}

// paramKind tells which form an argument has.
type paramKind uint8

const (
	tableParam paramKind = iota
	descriptorParam
	valueParam
)

// forms has the words for each paramKind in a message.
var forms = [...]string{"TABLE name or a subquery", "DESCRIPTOR(column)", "a constant"}

// onTime and uid are the parameters that every function has after its own.
const onTime, uid = "on_time", "uid"

var commonParams = []param{{onTime, descriptorParam, true}, {uid, valueParam, true}}

// IsCommonParam reports whether every function with a table argument has a parameter of that name.
func IsCommonParam(name string) bool {
	return slices.ContainsFunc(commonParams, func(p param) bool { return strings.EqualFold(p.name, name) })
}

// match fills c.args, and reports whether the arguments fit params.
func (c *call) match(params []param) bool {
	var names []string
	for _, p := range params {
		names = append(names, p.name)
	}

	given := make([]bool, len(params))
	for position, a := range c.def.Args {
		i := c.paramOf(position, names)
		if i < 0 {
			return false
		}
		if given[i] {
			c.Errorf(a.Pos, "%s has the argument %s twice; remove one", c.def.Name.Text, names[i])
			return false
		}
		given[i] = true
		if !c.take(params[i], a) {
			return false
		}
	}

	for _, p := range params {
		if _, has := c.args[p.name]; !has && !p.optional {
			c.Errorf(c.def.Name.Pos, "%s needs the argument %s, which is %s", c.def.Name.Text, p.name, forms[p.kind])
			return false
		}
	}
	return true
}

// paramOf returns the index in names of the parameter for the argument at a position, or -1 after
// an error.
func (c *call) paramOf(position int, names []string) int {
	a := c.def.Args[position]
	isNamed := func(a syntax.Argument) bool { return a.Name.Text != "" }
	switch found := syntax.MatchNames(a.Name, names); {
	case found != nil:
		return found[0]
	case isNamed(a):
		c.Errorf(a.Pos, "%s has no parameter %s, expected one of %s", c.def.Name.Text, a.Name.Text, strings.Join(names, ", "))
	case slices.ContainsFunc(c.def.Args[:position], isNamed):
		c.Errorf(a.Pos, "this argument follows a named one, so it needs a name too; write name => before it")
	case position >= len(names):
		c.Errorf(a.Pos, "%s takes at most %d arguments: %s", c.def.Name.Text, len(names), strings.Join(names, ", "))
	default:
		return position
	}
	return -1
}

// take stores a as the argument of p, unless it is DEFAULT. It reports whether a has the right form.
func (c *call) take(p param, a syntax.Argument) bool {
	has := [...]bool{tableParam: a.Table != nil, descriptorParam: a.Descriptor != nil, valueParam: a.Value != nil}
	switch {
	case has[p.kind]:
		c.args[p.name] = a
	case slices.Contains(has[:], true):
		c.Errorf(a.Pos, "the argument %s of %s must be %s", p.name, c.def.Name.Text, forms[p.kind])
		return false
	}
	return true
}

// takeUID makes the argument uid the name of the call, and reports whether it is absent or valid.
func (c *call) takeUID() bool {
	e := c.args[uid].Value
	switch {
	case e == nil:
	case e.Kind != syntax.Literal || e.Type.Kind != types.String || e.Text == "":
		c.Errorf(e.Pos, "uid names the state of the call, expected a string such as 'held'")
		return false
	default:
		c.name = e.Text
	}
	return true
}
