package expression

import (
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scanshare"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// A frame first tries the fast path for a record: the instructions that package typed has compiled
// for the expression. They give up on an unusual value, and the record then takes the general path.
// This file compiles each program at its first use, and gives Weir's own operators access to the
// instructions.

// fastPath implements fastpath.Frame. A scan is the pass over a JSON record that finds where its
// members lie. Steps that read the same record can share one.
type fastPath struct {
	frame *Frame
	// off is true after TurnOff.
	off bool
	// compiled has the instructions of each program that Eval has run, by Program.number.
	compiled []*instructions
	// scans and reader are nil unless the frame shares its scans.
	scans  *scanshare.Table
	reader *scanshare.Reader
	// first is nil unless an earlier step sees the same record value as this frame's step. It is then
	// that step's frame, and the instructions read their members through it, so one scan serves both.
	first *Frame
}

// instructions are the fast path of one program in one frame. Running block leaves the value in the
// register result. result is nil if package typed cannot compile some part of the program.
type instructions struct {
	program *Program
	builder typed.Builder
	block   typed.Block
	result  *typed.Register
}

// FastPath returns the frame's fastpath.Frame, or nil if f is nil or its fast path is turned off. It
// is for Weir's compiler, which calls it through fastpath.Of. The type of its result may change in
// any release.
func (f *Frame) FastPath() any {
	if f == nil || f.fast.off {
		return nil
	}
	return &f.fast
}

// TurnOff makes all records take the general path, both in Eval and in the operator that owns the
// frame, which gets nil from FastPath from then on.
func (x *fastPath) TurnOff() { x.off = true }

// Share makes the frame use the scans of other frames. scans may be nil.
func (x *fastPath) Share(scans *scanshare.Table) {
	if s := x.frame.scope; scans != nil && s.shape.Format == format.JSON {
		x.scans, x.reader = scans, scans.NewReader(s.members)
	}
}

// Shape returns the shape of the frame's records.
func (x *fastPath) Shape() *format.Shape { return &x.frame.scope.shape }

// KeepScan saves a second scan when the instructions have given up on a record, and the general path
// is about to Load it again. Load normally discards the scan, but the next call keeps it if it gets
// the same record pointer. The record's value must not change in between.
func (x *fastPath) KeepScan() { x.frame.reuse = x.frame.scanned }

// eval runs the instructions of p on the loaded record, and compiles them at the first call. It
// reports false if the record needs the general path.
func (x *fastPath) eval(p *Program) (row.Value, bool) {
	if p.number >= len(x.compiled) {
		x.compiled = append(x.compiled, make([]*instructions, p.number+1-len(x.compiled))...)
	}
	c := x.compiled[p.number]
	if c == nil {
		c = &instructions{program: p}
		c.result = c.builder.Compile(p.code, x)
		c.block, x.compiled[p.number] = c.builder.Take(), c
	}
	// The general path takes over if the cached instructions belong to another program with the same
	// number, if p could not be compiled, or if the instructions give up on this record.
	if c.program != p || c.result == nil || !c.block.Run() {
		return row.Value{}, false
	}
	// The next run must not overwrite a text that the caller still holds.
	if len(c.result.Value.Text()) > 0 {
		c.builder.Release()
	}
	return c.result.Value, true
}

// Compile adds p to b, and returns the register with the result of Eval for the loaded record. If
// package typed cannot compile p, it adds one instruction that calls p.Eval instead.
func (x *fastPath) Compile(b *typed.Builder, p *Program) *typed.Register {
	if out := b.Compile(p.code, x); out != nil {
		return out
	}
	return x.general(b, "", p.Eval)
}

// general adds an instruction that computes its register with e, on the general path. Instructions
// with the same name share one register, unless the name is empty.
func (x *fastPath) general(b *typed.Builder, name string, e evaluator) *typed.Register {
	return b.Emit(name, func(out *typed.Register) typed.Instruction {
		return func() bool { return out.Set(e(x.frame)) }
	})
}
