package expr

import "slices"

// Renamed returns e with other names for its fields. It returns nil if rename returns "" for a field,
// or if e reads another part of the record.
func (e *Expr) Renamed(rename func(field string) string) *Expr {
	name := e.Name
	if e.Op == Field {
		name = rename(name)
	}

	args := make([]*Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = arg.Renamed(rename)
	}

	if e.Op == Part || e.Op == Field && name == "" || slices.Contains(args, nil) {
		return nil
	}
	return New(e.Op, name, e.Type, args...)
}

// ReplaceReads returns e with other fields in place of the fields and parts that it reads. field
// returns "" to keep one.
func (e *Expr) ReplaceReads(field func(read *Expr) string) *Expr {
	if e.Op == Field || e.Op == Part {
		if name := field(e); name != "" {
			return New(Field, name, e.Type)
		}
		return e
	}

	args := make([]*Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = arg.ReplaceReads(field)
	}
	return New(e.Op, e.Name, e.Type, args...)
}

// Replace returns e with other expressions in place of its outermost parts for which with is not nil.
func (e *Expr) Replace(with func(part *Expr) *Expr) *Expr {
	if replacement := with(e); replacement != nil {
		return replacement
	}
	args := make([]*Expr, len(e.Args))
	for i, arg := range e.Args {
		args[i] = arg.Replace(with)
	}
	return New(e.Op, e.Name, e.Type, args...)
}
