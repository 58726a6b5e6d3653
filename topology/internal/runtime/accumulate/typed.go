package accumulate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/eval/fastpath"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// typedArguments is the fast path for the arguments of all aggregates. Package typed compiles them
// into one block of code, which leaves each value in a register. A field or a condition that
// several arguments use is thus evaluated once.
type typedArguments struct {
	block     typed.Block
	arguments []typedArgument
}

// typedArgument is the register with the argument of one column.
type typedArgument struct {
	*typed.Register
	// usual has a bit for each row.Kind whose values need neither a check nor a conversion.
	usual uint32
}

// compileArguments returns nil if the fast path is off.
func (a *Arguments) compileArguments() *typedArguments {
	fast := fastpath.Of(a.frame)
	if fast == nil {
		return nil
	}
	t, b := new(typedArguments), new(typed.Builder)
	for _, c := range a.columns {
		// A function without an argument, such as count(), gets true, so it counts every record.
		argument := typedArgument{b.Constant(row.OfBool(true)), 1 << row.IsBool}
		if c.Argument != nil {
			argument = typedArgument{fast.Compile(b, c.Argument), c.usualKinds()}
		}
		t.arguments = append(t.arguments, argument)
	}
	t.block = b.Take()
	return t
}

// usualKinds returns a bit for each kind of value that the column takes without a conversion or an
// error. It finds them by trying one sample of each kind. A kind has no sample if Arguments.accept
// must see each single value of it. For example, accept checks the size of each string that goes
// into a list, and inspects the strings of min and max for a warning.
func (c Column) usualKinds() (kinds uint32) {
	samples := []row.Value{{}, row.OfBool(true), row.OfInt(1)}
	if c.Function == First || c.Function == Last || c.Function == CountDistinct {
		samples = append(samples, row.OfString("a"))
	}
	if c.Function == First || c.Function == Last {
		object, _ := row.Verbatim([]byte("{}"))
		samples = append(samples, object)
	}
	if c.Argument.Type() == row.Decimal && slices.Contains([]Function{Sum, Avg, Min, Max, First, Last}, c.Function) {
		samples = append(samples, row.OfDecimal([]byte("1.5")))
	}
	for _, v := range samples {
		if same, err := v.As(c.Argument.Type()); err == nil && same == v && c.Function.check(v) == nil {
			kinds |= 1 << v.Kind()
		}
	}
	return kinds
}

// fromRegisters returns the argument of each column after the fast path has computed them all. It
// checks only the values of an unusual kind.
func (a *Arguments) fromRegisters() ([]row.Value, error) {
	values := a.values[:len(a.typed.arguments)]
	for i, argument := range a.typed.arguments {
		values[i] = argument.Value
		// Test the bit of the value's kind. The mask 31 keeps the shift within the 32 bits of
		// usual.
		if argument.usual>>(argument.Value.Kind()&31)&1 == 0 {
			if err := a.accept(i, argument.Value, nil); err != nil {
				return nil, err
			}
		}
	}
	return a.values, nil
}
