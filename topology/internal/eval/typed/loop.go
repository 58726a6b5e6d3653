package typed

// Loop lets a block run once for each element of a list, without repeating what all elements share.
// For example, after an UNNEST of an order's items, UPPER(customer) is the same for every item. The
// Loop holds the register of customer, so that call runs once for each order. round counts the
// lists, so that an instruction can tell whether it has run for the current one.
type Loop struct{ round uint64 }

// Hold declares that x has the same value for all elements of a list. It may change only before a
// call of Start.
func (l *Loop) Hold(x *Register) { x.heldBy = l }

// Start must be called before the first element of each list.
func (l *Loop) Start() { l.round++ }

// Pure adds an instruction whose result depends only on its operands. If a Loop holds them all, the
// instruction runs at most once for each list.
func (b *Builder) Pure(name string, build func(out *Register) Instruction, operands ...*Register) *Register {
	return b.Emit(name, func(out *Register) Instruction {
		run, loop := build(out), holderOf(operands)
		if run == nil || loop == nil {
			return run
		}

		loop.Hold(out)
		var round uint64
		var ok bool
		return func() bool {
			if round != loop.round {
				round, ok = loop.round, run()
			}
			return ok
		}
	}, operands...)
}

// holderOf returns the Loop that holds all operands but the constants, or nil.
func holderOf(operands []*Register) (l *Loop) {
	for _, x := range operands {
		switch {
		case x.constant:
		case x.heldBy == nil:
			return nil
		default:
			l = x.heldBy
		}
	}
	return l
}
