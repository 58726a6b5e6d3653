// Package fastpath gives Weir's compiler the fast path of an expression.Frame. Package expression is
// public, so any type in its signatures could never change. See docs/internals/fast-path.md.
package fastpath

import (
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// Frame connects a frame with typed instructions and shared scans. expression/fast.go and
// expression/fast_fields.go describe the methods.
type Frame interface {
	typed.Input
	// Behind returns a Frame.
	Behind(b *typed.Builder, first *expression.Frame) any
	TurnOff()
	Share(scans *scanshare.Table)
	Shape() *format.Shape
	KeepScan()
	Code(p *expression.Program) *typed.Code
	Compile(b *typed.Builder, p *expression.Program) *typed.Register
	Verbatim(b *typed.Builder, p *expression.Program, t row.Type) *typed.Register
}

// Of returns nil if f is nil or its fast path is turned off.
func Of(f *expression.Frame) Frame {
	if fast := f.FastPath(); fast != nil {
		return fast.(Frame)
	}
	return nil
}
