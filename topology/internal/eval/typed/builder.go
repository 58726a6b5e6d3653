// Package typed compiles scalar trees to instructions over registers. An instruction is a closure
// that is bound to its registers, so compiled code belongs to one goroutine. Equal subexpressions
// share a register, also across the expressions of one Builder.
//
// An instruction of the fast path has no error. It returns false for any value that it does not
// handle, and the caller then takes the general path, such as a General. See
// docs/internals/fast-path.md.
//
// The trees come from package scalar. Pipeline files write expressions in the language of the
// library expr, whose virtual machine is here called the machine. For an expression that only the
// machine defines, the instructions must give its results. SQL is a foreign language here: package
// sqleval emits its instructions.
//
// A span (lazyjson.Span) is the place of a member in a JSON text. A decimal is called small if it
// has at most 18 digits, so that it fits into a decimal.Small.
package typed

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// Register holds the result of one instruction. Its texts are valid until that instruction runs again.
type Register struct {
	Value row.Value
	// JSON is what Value.AppendJSON would write, or nil if that is not known.
	JSON []byte
	// Type promises that each value of the register is null or already has this type, so that
	// Value.As(Type) is not needed. The type row.Any promises nothing.
	Type row.Type
	// Canonical is true if Value is a list whose text is known to be what Value.AppendCanonical
	// would write. It can then serve as a key without being rewritten.
	Canonical bool
	// Plain is true if Value is a string that is known to need no escape sequence.
	Plain bool
	// Lazy lets the instruction that reads a JSON member of type row.Int or row.Any (Builder.Load)
	// skip parsing it. Value may then hold the member's JSON text: as a decimal for a whole number,
	// and as the result of row.Verbatim otherwise.
	Lazy bool
	// constant is true for a register of Builder.Constant, whose Value is known at compile time.
	constant bool
	// test is set for a comparison with a constant int, and parts for the result of Builder.Split.
	test  *intTest
	parts *Parts
	// object is set for the instruction of Builder.Member, and heldBy by Loop.Hold.
	object *Object
	heldBy *Loop
	// small is the decimal in Value if hasSmall is true.
	hasSmall bool
	small    decimal.Small
	// buf is the memory of a computed text.
	buf []byte
}

// Set stores the result of a general function, and reports whether there is one.
func (r *Register) Set(v row.Value, err error) bool {
	r.Value = v
	return err == nil
}

// Instruction computes a register, and reports whether it could.
type Instruction = func() bool

// Block is a list of instructions.
type Block []Instruction

// Run reports whether all instructions have succeeded.
func (b Block) Run() bool {
	for _, run := range b {
		if !run() {
			return false
		}
	}
	return true
}

// Builder collects instructions. The zero value is ready for use.
type Builder struct {
	block Block
	// known has the registers that are certain to be computed at the end of block. keys lists its
	// keys in the order of their instructions.
	known map[string]*Register
	keys  []string
	// loads has the fields that block reads from each source; see load.go.
	loads map[any]*Loads
	// inputs has every Input that Compile has been given. all has every register.
	inputs []Input
	all    []*Register
}

// Emit returns the register for the operation called name on operands. It calls build unless an
// earlier instruction has the same name and operands. With an empty name, it always calls build.
// Emit returns nil if an operand is nil, or if build returns nil.
func (b *Builder) Emit(name string, build func(out *Register) Instruction, operands ...*Register) *Register {
	text := []byte(name)
	for _, r := range operands {
		if r == nil {
			return nil
		}
		text = fmt.Appendf(text, "\x00%p", r)
	}
	key := string(text)
	if r := b.known[key]; r != nil && name != "" {
		return r
	}
	out := new(Register)
	run := build(out)
	if run == nil {
		return nil
	}
	b.block = append(b.block, run)
	return b.remember(key, out)
}

// Constant returns a register that always holds v.
func (b *Builder) Constant(v row.Value) *Register {
	key := fmt.Sprintf("constant %d %d %q", v.Kind(), v.Int(), v.Text())
	if r := b.known[key]; r != nil {
		return r
	}
	r := &Register{Value: v, constant: true}
	if v.Kind() == row.IsString && isSimple(v.Text()) {
		r.Type = row.String
		r.JSON, _ = v.AppendJSON(make([]byte, 0, ShortText)) // a string cannot fail
	}
	return b.remember(key, r)
}

// remember stores r under key, so that later instructions can share it, and returns r.
func (b *Builder) remember(key string, r *Register) *Register {
	if b.known == nil {
		b.known = map[string]*Register{}
	}
	b.known[key], b.keys, b.all = r, append(b.keys, key), append(b.all, r)
	return r
}

// Take returns the instructions since the last Take. Later blocks read their registers, so the blocks
// must run in the order in which they were taken.
func (b *Builder) Take() Block {
	block := b.block
	b.block, b.loads = nil, nil
	return block
}

// Release keeps the next run from overwriting the texts that the registers hold, for a caller that
// still uses them. Each register continues in the unused rest of its buffer, or gets a new buffer
// if that rest is shorter than its last text.
func (b *Builder) Release() {
	const sharedBytes = 1 << 10 // short texts share an allocation
	for _, r := range b.all {
		if used := len(r.buf); cap(r.buf) < 2*used {
			r.buf = make([]byte, 0, max(used, sharedBytes))
		} else if used > 0 {
			r.buf = r.buf[used:]
		}
	}
}

// mark is a position among the instructions of a Builder.
type mark struct{ instructions, keys int }

func (b *Builder) mark() mark { return mark{len(b.block), len(b.keys)} }

// cut removes and returns the instructions since m. No later instruction shares their registers.
func (b *Builder) cut(m mark) Block {
	for _, key := range b.keys[m.keys:] {
		delete(b.known, key)
	}
	block := append(Block(nil), b.block[m.instructions:]...)
	b.block, b.keys, b.loads = b.block[:m.instructions], b.keys[:m.keys], nil
	return block
}
