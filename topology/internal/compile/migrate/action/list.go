package action

import (
	"reflect"
	"slices"
)

// The comparison of two plans reads no state, so it can only leave instructions for the restore.
// Each kind of instruction is a type, and the code that carries it out asks for that type:
//
//	actions = actions.With(action.Continue{KeyForm: 1})
//	form := action.Get[action.Continue](actions).KeyForm
//
// ../../doc.go defines "in-flight record" and "transition".

// Action is one thing that a restore does for a step. Only this package has such types.
type Action interface{ effects() effects }

// effects is a set of the properties that a restore must know before it reads any entry.
type effects uint8

const (
	// rewrites makes the stored entries pass through a converter.
	rewrites effects = 1 << iota
	// mayRefuse means that a stored entry can make the restore fail.
	mayRefuse
	// forwards turns stored records into in-flight records.
	forwards

	none effects = 0
)

// List has the actions of one step, in the order in which they were added. No method changes
// a List, so copies of a transition can share one.
type List []Action

// With returns l with a in place of any action of the same type.
func (l List) With(a Action) List { return l.Without(a).Plus(a) }

// Plus returns l with a at its end, and keeps any other action of the same type.
func (l List) Plus(a Action) List { return append(slices.Clip(l), a) }

// Without returns l without the actions that have the type of a.
func (l List) Without(a Action) List {
	sameType := func(other Action) bool { return reflect.TypeOf(other) == reflect.TypeOf(a) }
	return slices.DeleteFunc(slices.Clone(l), sameType)
}

// Rewrites reports whether the stored entries must pass through a converter.
func (l List) Rewrites() bool { return l.hasEffect(rewrites) }

// MayRefuse reports whether a stored entry can make an action fail.
func (l List) MayRefuse() bool { return l.hasEffect(mayRefuse) }

// Forwards reports whether an action turns stored records into in-flight records.
func (l List) Forwards() bool { return l.hasEffect(forwards) }

func (l List) hasEffect(e effects) bool {
	return slices.ContainsFunc(l, func(a Action) bool { return a.effects()&e != 0 })
}

// Has reports whether l has an action of type A.
func Has[A Action](l List) bool {
	_, found := find[A](l)
	return found
}

// Get returns the first action of type A, or the zero value.
func Get[A Action](l List) A {
	a, _ := find[A](l)
	return a
}

// All returns the actions of type A.
func All[A Action](l List) (all []A) {
	for _, candidate := range l {
		if a, ok := candidate.(A); ok {
			all = append(all, a)
		}
	}
	return all
}

// find returns the first action of type A, and reports whether l has one.
func find[A Action](l List) (zero A, found bool) {
	for _, candidate := range l {
		if a, ok := candidate.(A); ok {
			return a, true
		}
	}
	return zero, false
}
