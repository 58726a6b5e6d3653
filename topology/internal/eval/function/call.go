package function

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/row"
)

// Operand is what the source of an expression tells about an argument. The zero value tells nothing.
type Operand struct {
	// Constant is the value of a literal.
	Constant row.Value
	// Secret is set if the argument is a call of secretEnv or secretFile.
	Secret *Secret
}

// Arg is the value of an argument.
type Arg struct {
	row.Value
	// prepared is what param.prepare has made of the value, such as a compiled pattern, or nil.
	prepared any
}

// Call is one call in an expression, with its constants compiled. Several goroutines may use it.
type Call struct {
	*Function
	// constants has an element for each argument. It is null unless the argument is a literal.
	constants []Arg
}

// Bind checks the number of the arguments, compiles the constants, and reads the secrets.
func (f *Function) Bind(operands []Operand) (*Call, error) {
	n, last := len(operands), f.params[len(f.params)-1]
	// There are too many arguments, or the first one that is left out is required.
	if n > len(f.params) && !last.repeated || n < len(f.params) && !f.params[n].optional {
		return nil, fmt.Errorf("%s: wrong number of arguments (%d), expected %s", f.Name, n, f.Signature())
	}
	c := &Call{Function: f, constants: make([]Arg, n)}
	for i, o := range operands {
		if err := c.bind(i, o); err != nil {
			return nil, f.explain(inArgument(i, err))
		}
	}
	if f.check != nil {
		if err := f.check(c.constants); err != nil {
			return nil, f.explain(err)
		}
	}
	return c, nil
}

// bind prepares argument i if it is a secret or a literal. A secret is accepted only by a parameter
// for secrets, which accepts nothing else.
func (c *Call) bind(i int, o Operand) (err error) {
	switch p := c.param(i); {
	case p.secret && o.Secret == nil:
		return errPlainKey
	case p.secret:
		c.constants[i].prepared, err = o.Secret.load()
	case o.Secret != nil:
		return ErrMisplacedSecret
	case !o.Constant.IsNull():
		c.constants[i].Value = o.Constant
		return p.take(&c.constants[i])
	}
	return err
}

// Check returns an error if argument i cannot be a value of the given kind.
func (c *Call) Check(i int, kind row.Kind) error {
	if p := c.param(i); !p.accepts(kind) {
		return c.explain(inArgument(i, p.refuse(kind.String())))
	}
	return nil
}

func (p *param) accepts(kind row.Kind) bool { return p.kinds == nil || slices.Contains(p.kinds, kind) }

func (p *param) refuse(found string) error { return wrongType(found, p.want) }

func wrongType(found, want string) error {
	if found == row.IsJSON.String() {
		found = "list or object"
	}
	return fmt.Errorf("the value is of type %s, want %s", found, want)
}

// TypeOf names the type of a value for messages.
func TypeOf(v row.Value) string {
	switch {
	case v.Kind() != row.IsJSON:
		return v.Kind().String()
	case v.Text()[0] == '[':
		return "list"
	}
	return "object"
}

// take checks and prepares an argument that is not null.
func (p *param) take(a *Arg) (err error) {
	if !p.accepts(a.Kind()) {
		return p.refuse(TypeOf(a.Value))
	}
	if p.prepare != nil {
		a.prepared, err = p.prepare(a.Value)
	}
	return err
}

// Apply returns the result of the call, and overwrites args. A null argument gives null, unless the
// function takes nulls. Constants were prepared by Bind, and the other arguments are checked and
// prepared here. An error concerns only the current record.
func (c *Call) Apply(args []Arg) (row.Value, error) {
	for i := range args {
		switch {
		case c.constants[i].prepared != nil:
			args[i] = c.constants[i]
		case args[i].IsNull() && !c.takesNull:
			return row.Value{}, nil
		}
	}
	for i := range args {
		if args[i].prepared != nil || args[i].IsNull() {
			continue
		}
		if err := c.param(i).take(&args[i]); err != nil {
			return row.Value{}, c.explain(inArgument(i, err))
		}
	}
	v, err := c.apply(args)
	if err == nil && len(v.Text()) > MaxResult {
		err = errTooLarge
	}
	if err != nil {
		return row.Value{}, c.explain(err)
	}
	return v, nil
}

// preparedOr returns what argument i was compiled to, or fallback if the call leaves it out.
func preparedOr[T any](args []Arg, i int, fallback T) T {
	if i < len(args) {
		return args[i].prepared.(T)
	}
	return fallback
}
