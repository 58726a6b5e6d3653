// Package fastpath gives Weir's compiler the fast path of an expression.Frame. Package expression is
// public, so any type in its signatures could never change. Frame.FastPath therefore returns an
// untyped value, and this package gives it a type.
//
// The fast path evaluates expressions as instructions on registers (package typed). A record on which
// an instruction fails takes the general path instead. See docs/internals/fast-path.md.
package fastpath

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// Frame is the fast path of an expression.Frame, which holds the record that a step's expressions
// read. A scan is one pass over a JSON value that locates its members. expression/fast.go and
// expression/fast_fields.go implement the methods.
type Frame interface {
	typed.Input
	// Behind is for a step that runs after ("behind") another one, and sees the same record with
	// the same value. The parameter first is the frame of that earlier step, and must not have
	// loaded a record yet. Behind returns a Frame, as an untyped value, with which both steps share
	// one scan and their registers.
	Behind(b *typed.Builder, first *expression.Frame) any
	// TurnOff makes all records take the general path.
	TurnOff()
	// Share lets the frame use the scans of other frames.
	Share(scans *scanshare.Table)
	// Shape returns the format, columns and key of the frame's records.
	Shape() *format.Shape
	// KeepScan saves a second scan when the fast path has failed on a record, and the general path
	// is about to load it again. expression.Frame.Load normally discards the scan. After KeepScan,
	// the next Load keeps it if it gets the same record, whose value must not have changed.
	KeepScan()
	// Code returns the form of p that package typed compiles, or nil if p has none.
	Code(p *expression.Program) *typed.Code
	// Compile adds the instructions of p to b, and returns the register with the result.
	Compile(b *typed.Builder, p *expression.Program) *typed.Register
	// Verbatim returns a register with the unparsed text of a JSON member, so that a step can copy
	// the member without parsing it. It returns nil unless t is row.Any or row.Int, and p does
	// nothing but read a member of that type.
	Verbatim(b *typed.Builder, p *expression.Program, t row.Type) *typed.Register
}

// Of returns the fast path of f. It returns nil if f is nil or its fast path is turned off.
func Of(f *expression.Frame) Frame {
	if fast := f.FastPath(); fast != nil {
		return fast.(Frame)
	}
	return nil
}
