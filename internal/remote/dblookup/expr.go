package dblookup

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// MaxConditions limits Options.Conditions.
const MaxConditions = 32

// Decided has a bit for each of Options.Conditions that the server has checked.
type Decided uint32

// Has reports whether the server has checked condition i.
func (d Decided) Has(i int) bool { return d>>i&1 == 1 }

// The operations of an Expr without Args.
const (
	// Column reads the column Name.
	Column = "column"
	// Constant has its value in Text, in the form of a part of a Key.
	Constant = "constant"
	// Argument is the part of a Key at Index.
	Argument = "argument"
)

// Expr is a condition on the rows of a key, or an operand of one.
type Expr struct {
	// Op is Column, Constant, Argument, or an operator that Database.Supports accepts.
	Op   string
	Args []*Expr
	// Kind is the declared type.
	Kind  schema.Kind
	Name  string
	Text  []byte
	Index int
	// Repeated marks a condition that the caller checks again by its own rules. The server gets it only
	// if it has the same rules.
	Repeated bool
}

// HasArguments reports whether e reads a part of the Key.
func (e *Expr) HasArguments() bool {
	return e.Op == Argument || slices.ContainsFunc(e.Args, (*Expr).HasArguments)
}
