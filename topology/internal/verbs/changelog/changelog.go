// Package changelog defines the verb from_changelog, which reads a stream whose records say in a field
// whether they add or remove a row.
//
// If the rows have a key, the verb only turns each removal into a tombstone, and table: true stores
// the rows. Otherwise equal rows can exist several times, and the verb counts them; see count.go.
package changelog

import (
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

const name = "from_changelog"

// Verb returns the definition.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: name, Form: verb.Section,
			Doc: "Passes the records that add a row, and turns those that remove one into tombstones, as table: true " +
				"needs them. A record with another code goes to on_error. The results have no event time.",
			Keys: []verb.Property{
				{Name: "op", Required: true, Doc: "Expression for the code of a record, which is a string."},
				{Name: "add", Form: verb.Strings, Changeable: true, Doc: "The codes that add or replace a row."},
				{Name: "remove", Form: verb.Strings, Changeable: true, Doc: "The codes that remove a row."},
				{
					Name: countKey,
					Doc: "Makes a table whose rows have only this field: how many more records of the key " +
						"have added than removed. A key without more additions has no row.",
				},
			},
		},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get(name)
	codes := compileCodes(c, section)
	if field := section.Get(countKey); field.Given() {
		return compileCount(codes, field.Text)
	}
	return verb.Compiled{
		PassesValues: true, OnlyExpressions: true, IgnoresEventTime: true,
		Traits: verb.Traits{Results: verb.OneAtMost, Idempotent: true, RejectsCleanly: true},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			reader := codes.reader(ctx)
			return ctx.Each(verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) {
				weight, err := reader.weightOf(r)
				if weight < 0 {
					r.Value = nil
				}
				return weight != 0, err
			})), nil
		},
	}
}

// codes tells what the records do. weights has 1 for a code that adds a row, and -1 for one that removes it.
type codes struct {
	op      verb.Expression
	weights map[string]int64
}

func compileCodes(c *verb.Compiler, section verb.Arg) codes {
	all := codes{op: c.Expression(section.Get("op")), weights: map[string]int64{}}
	if all.op != nil && all.op.Type() != row.String && all.op.Type() != row.Any {
		c.Errorf(section.Get("op"), "the expression is of type %s, expected a string", all.op.Type())
	}
	for _, a := range section.Get("add").Items {
		all.weights[a.Text] = 1
	}
	for _, a := range section.Get("remove").Items {
		if all.weights[a.Text] > 0 {
			c.Errorf(a, "the code %q also adds a row; remove it from one list", a.Text)
		}
		all.weights[a.Text] = -1
	}
	if len(all.weights) == 0 {
		c.Errorf(section, "has no codes, expected lists such as add: [c, u] and remove: [d]")
	}
	return all
}

// codeReader reads the codes in one subtask.
type codeReader struct {
	frame   *expression.Frame
	op      *expression.Program
	weights map[string]int64
}

func (c codes) reader(ctx *verb.Context) *codeReader {
	return &codeReader{ctx.Frame, ctx.Program(c.op), c.weights}
}

// weightOf returns 0 for a tombstone, which has no code, and with an error.
func (c *codeReader) weightOf(r *record.Record) (int64, error) {
	if r.Value == nil {
		return 0, nil
	}
	c.frame.Load(r)
	code, err := c.op.Eval(c.frame)
	if err != nil {
		return 0, err
	}
	if code.Kind() == row.IsString {
		if weight := c.weights[string(code.Text())]; weight != 0 {
			return weight, nil
		}
	}
	found := redact.Wrap(fmt.Errorf("%.60q", code.AppendPlain(nil)))
	return 0, fmt.Errorf("the code of the change is %w, expected one of %q", found, slices.Sorted(maps.Keys(c.weights)))
}
