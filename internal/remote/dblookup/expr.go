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
	// Constant has its value in Text, in the same text form as the elements of a Key.
	Constant = "constant"
	// Argument is a value that differs between lookups. It is the element of the Key at Index.
	Argument = "argument"
)

// Expr is a condition on the rows of a key, or an operand of one.
type Expr struct {
	// Op is Column, Constant, Argument, or an operator that Database.Supports accepts.
	Op   string
	Args []*Expr
	// Kind is the declared type.
	Kind schema.Kind
	// Name is set for a Column, Text for a Constant, and Index for an Argument.
	Name  string
	Text  []byte
	Index int
	// Repeated marks a condition that a later filter of the job checks again. It is sent to the
	// server only if the server evaluates it exactly as Weir does. Otherwise the server could
	// withhold a row that the filter would keep.
	Repeated bool
}

// HasArguments reports whether e reads a part of the Key.
func (e *Expr) HasArguments() bool {
	return e.Op == Argument || slices.ContainsFunc(e.Args, (*Expr).HasArguments)
}
