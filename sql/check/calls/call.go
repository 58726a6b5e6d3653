package calls

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// builtIn has the built-in functions, by their names in upper case.
var builtIn = map[string]function{"DELAY": delay, "TO_CHANGELOG": toChangelog, "FROM_CHANGELOG": fromChangelog}

// function describes a function with table arguments.
type function struct {
	// params are in the order of a call by position. on_time and uid follow them in every function.
	params []param
	// check returns the rows of a call whose arguments fit params, or nil after an error.
	check func(*call) *relation.Relation
}

// call is a call whose arguments have been matched with the parameters.
type call struct {
	*clause.Builder
	def *syntax.TableCall
	// name begins the names of the call's steps. It is the argument uid, if there is one.
	name string
	// args has the arguments by the names of their parameters. It lacks those that are DEFAULT.
	args map[string]syntax.Argument
	// tables are in the order of the parameters.
	tables []*table
}

// table is a checked table argument.
type table struct {
	*syntax.TableArgument
	param string
	pos   syntax.Pos
	rows  *relation.Relation
}

// Rows checks the table or the subquery of an argument. It returns nil after an error. name begins
// the names of the steps of a subquery.
type Rows func(name string, f *syntax.From) *relation.Relation

// Check returns the rows of a call, or nil after an error. name begins the names of its steps, unless
// the call has the argument uid.
func Check(b *clause.Builder, name string, def *syntax.TableCall, rows Rows) *relation.Relation {
	f, found := find(b, def)
	if !found || !b.Admit(def.Name.Pos, len(def.Args)) {
		return nil
	}

	c := &call{Builder: b, def: def, name: name, args: map[string]syntax.Argument{}}
	if !c.match(slices.Concat(f.params, commonParams)) || !c.takeUID() {
		return nil
	}
	for _, p := range f.params {
		a := c.args[p.name]
		if a.Table == nil {
			continue
		}
		t := &table{TableArgument: a.Table, param: p.name, pos: a.Pos, rows: rows(c.name+"-"+p.name, a.Table.Rows)}
		if t.rows == nil {
			return nil
		}
		c.tables = append(c.tables, t)
	}
	return f.check(c)
}

// find returns the function of a call. It reports an error if there is none.
func find(b *clause.Builder, def *syntax.TableCall) (f function, found bool) {
	if def.Function != nil {
		return declared(def.Function), true
	}
	name := strings.ToUpper(def.Name.Text)
	if f, found = builtIn[name]; !found {
		b.Errorf(def.Name.Pos, "unknown table function %s%s; declare yours with CREATE FUNCTION ... RETURNS TABLE (...)",
			name, nearest.Hint(name, slices.Sorted(maps.Keys(builtIn))))
	}
	return f, found
}
