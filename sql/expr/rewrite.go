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

// ReplaceReads returns a copy of e in which reads of the record are redirected to other fields. It
// calls field for each Field and each Part in e. That function returns the name of the field to
// read instead, or "" to keep the read.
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

// Replace returns a copy of e with some subexpressions replaced. It passes each one to the
// callback, from the outside in. A result other than nil replaces that subexpression, whose
// arguments are then not visited.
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
