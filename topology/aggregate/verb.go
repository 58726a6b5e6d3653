package aggregate

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/weirstream/weir/internal/duration"
	"github.com/weirstream/weir/internal/nearest"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition of the verb aggregate. Its keys are changeable because Layout.Compare
// judges them.
func Verb() verb.Verb {
	return verb.Verb{
		Property: verb.Property{Name: "aggregate", Form: verb.Map, Changeable: true, Doc: "Named aggregate functions over the records of a key: " + strings.Join(Names(), ", ") + ". count takes an optional condition. Null arguments and tombstones are ignored."},
		Options: []verb.Property{
			{Name: "emit", Enum: []string{"every_update", "on_checkpoint"}, Changeable: true, Doc: "When an aggregate emits its row: after every record (the default), or once per changed key at each checkpoint."},
			{Name: "ttl", Changeable: true, Doc: "How long an aggregate keeps a key after its last record, such as 24h or 7d; forever by default. After that, the next record of the key starts from empty state."},
			{Name: "ttl_time", Enum: []string{string(EventTime), string(ProcessingTime)}, Changeable: true, Doc: "Time that ttl is measured in: event (the default), which compares the timestamps of a key's records, or processing, which uses the wall clock."},
		},
		Compile:  compileVerb,
		NewState: func() verb.State { return new(Layout) },
	}
}

func compileVerb(c *verb.Compiler) verb.Compiled {
	compiled := verb.Compiled{Output: &verb.Output{Format: format.Row, Prune: true}, OnlyExpressions: true}
	var columns []Column
	for _, arg := range c.Args.Get("aggregate").Items {
		column, ok := compileColumn(c, arg)
		if !ok {
			continue
		}
		columns = append(columns, column)
		compiled.Output.Columns = append(compiled.Output.Columns, column.output(c))
		if column.Argument != nil && column.Function != CountDistinct {
			compiled.NotInKeys = append(compiled.NotInKeys, column.Argument)
		}
	}
	layout := LayoutOf(columns, c.Args.Get("emit").Text == "on_checkpoint", compileLifetime(c))
	compiled.State, compiled.Does = layout, describe(c.Args, layout)
	compiled.EmitsAtBarriers = layout.Time
	if life := layout.Life; life != nil && life.By == ProcessingTime {
		// The clock advances only at barriers, so that a replayed record finds the same state.
		compiled.BarrierGap = life.TTL / ClockSteps
	}
	compiled.New = func(ctx *verb.Context) (verb.Operator, error) { return build(ctx, columns, layout) }
	return compiled
}

func build(ctx *verb.Context, columns []Column, layout *Layout) (*Operator, error) {
	columns = slices.Clone(columns)
	for i := range columns {
		columns[i].Argument = ctx.Program(columns[i].Argument)
	}
	return New(Options{
		Columns: columns, Schema: ctx.Output, Frame: ctx.Frame, Validator: ctx.Validator(), OnCheckpoint: layout.Time,
		Reject: ctx.Reject, Lifetime: layout.Life, Groups: ctx.Groups, Owns: ctx.Owns, Now: ctx.Now, Group: ctx.Group,
		Open: func(name string) (Table, error) { return ctx.Table(name) },
	})
}

// describe returns verb.Compiled.Does. Instances of different versions compare this text.
func describe(args verb.Arg, layout *Layout) string {
	var fields []string
	for _, field := range args.Get("aggregate").Items {
		fields = append(fields, strings.TrimPrefix(field.Name+": "+field.Text, ": "))
	}
	does := "aggregate " + strings.Join(fields, ", ")
	if layout.Time {
		does += ", emitted at checkpoints"
	}
	if layout.Life != nil {
		does += ", kept for " + args.Get("ttl").Text
	}
	return does
}

func (column Column) output(c *verb.Compiler) verb.Column {
	origin := &verb.Origin{Means: column.Function.String() + "()"}
	if column.Argument != nil {
		origin.From = []verb.Expression{column.Argument}
		origin.Means = column.Function.String() + "(" + c.Meaning(column.Argument) + ")"
	}
	return verb.Column{Name: column.Name, Type: column.Function.result(column.Argument), Origin: origin}
}

// compileColumn compiles NAME(EXPRESSION). It reports false after an error.
func compileColumn(c *verb.Compiler, arg verb.Arg) (Column, bool) {
	text := strings.TrimRightFunc(arg.Text, unicode.IsSpace) // a block scalar ends with a newline
	open := strings.Index(text, "(")
	if open < 0 || !strings.HasSuffix(text, ")") {
		c.Errorf(arg, "%q is not an aggregate, expected a function of an expression such as sum(amount)", arg.Text)
		return Column{}, false
	}
	name := strings.TrimSpace(text[:open])
	f, known := Parse(name)
	if !known {
		c.Errorf(arg, "%q is not an aggregate function%s (expected %s)", name, nearest.Hint(name, Names()), strings.Join(Names(), ", "))
		return Column{}, false
	}
	column, argument := Column{Name: arg.Name, Function: f}, arg.Slice(open+1, len(text)-1)
	if strings.TrimSpace(argument.Text) == "" {
		if f != Count {
			c.Errorf(arg, "%s has no argument, expected %s(EXPRESSION)", f, f)
		}
		return column, f == Count
	}
	column.Argument, _ = c.Expression(argument).(*expression.Program) // nil after an error
	return column, column.Argument != nil && checkArgument(c, arg, f, column.Argument)
}

func checkArgument(c *verb.Compiler, arg verb.Arg, f Function, argument *expression.Program) bool {
	if ok, want := f.Accepts(argument.Type()); !ok {
		c.Errorf(arg, "%s of an expression of type %s, expected %s", f, argument.Type(), want)
		return false
	}
	if adds := f == Sum || f == Avg; adds && argument.Type() == row.Any && argument.UsesDecimals() {
		c.Errorf(arg, "the expression may or may not yield a decimal, expected %s(decimal(...)) for an exact result or %s(float(...))", f, f)
		return false
	}
	return true
}

// minLifetime is the shortest TTL.
const minLifetime = time.Second

// compileLifetime reads ttl and ttl_time. It returns nil if keys never expire.
func compileLifetime(c *verb.Compiler) *Lifetime {
	ttl, by := c.Args.Get("ttl"), c.Args.Get("ttl_time")
	if !ttl.Given() {
		if by.Given() {
			c.Errorf(by, "has no effect without ttl")
		}
		return nil
	}
	d, err := duration.Parse(ttl.Text)
	if err != nil || d < minLifetime {
		c.Errorf(ttl, "%q is not a valid TTL, expected a duration such as 24h or 7d, from %v to %dh; "+
			"without a ttl, keys never expire", ttl.Text, minLifetime, int64(math.MaxInt64/time.Hour))
	}
	return &Lifetime{TTL: d, By: cmp.Or(TimeKind(by.Text), EventTime)}
}
