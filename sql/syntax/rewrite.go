package syntax

import "slices"

// Rewriter returns the replacement of an expression, or nil to keep the expression and rewrite its
// operands. Its methods return copies, and never change their arguments. They do not enter the
// query of a Subquery.
type Rewriter func(*Expr) *Expr

// Expr rewrites e, which may be nil.
func (r Rewriter) Expr(e *Expr) *Expr {
	if e == nil {
		return nil
	}
	if replacement := r(e); replacement != nil {
		return replacement
	}
	copied := *e
	copied.Args, copied.Filter = r.List(e.Args), r.Expr(e.Filter)
	window := r.order(e.window())
	if e.Over != nil {
		copied.Over = window
	}
	if e.Frame != nil {
		frame := *e.Frame
		frame.Order, copied.Frame = *window, &frame
	}
	return &copied
}

// window returns the partition and the order after OVER, or nil.
func (e *Expr) window() *Order {
	if e.Frame != nil {
		return &e.Frame.Order
	}
	return e.Over
}

// List rewrites each expression of a list.
func (r Rewriter) List(list []*Expr) (rewritten []*Expr) {
	for _, e := range list {
		rewritten = append(rewritten, r.Expr(e))
	}
	return rewritten
}

func (r Rewriter) order(o *Order) *Order {
	if o == nil {
		return nil
	}
	copied := *o
	copied.Partition, copied.By = r.List(o.Partition), slices.Clone(o.By)
	for i, key := range o.By {
		copied.By[i].Expr = r.Expr(key.Expr)
	}
	return &copied
}

// Select rewrites all expressions of s outside WITH and FROM.
func (r Rewriter) Select(s *Select) *Select {
	copied := *s
	copied.Where, copied.GroupBy, copied.Items = r.Expr(s.Where), r.List(s.GroupBy), slices.Clone(s.Items)
	for i, item := range s.Items {
		copied.Items[i].Expr = r.Expr(item.Expr)
	}
	copied.Having, copied.Qualify, copied.Order = r.Expr(s.Having), r.Expr(s.Qualify), r.order(s.Order)
	copied.WindowCalls = windowCalls(&copied)
	return &copied
}

// Contains reports whether e or a part of it passes test. e may be nil.
func (e *Expr) Contains(test func(*Expr) bool) bool {
	return e != nil && (test(e) || anyContains(e.Args, test) || e.Filter.Contains(test) || e.window().contains(test))
}

// Contains reports whether test holds for any part of an expression of s outside WITH and FROM.
func (s *Select) Contains(test func(*Expr) bool) bool {
	return slices.ContainsFunc(s.Items, func(i Item) bool { return i.Expr.Contains(test) }) ||
		anyContains(s.GroupBy, test) || anyContains([]*Expr{s.Where, s.Having, s.Qualify}, test) || s.Order.contains(test)
}

func (o *Order) contains(test func(*Expr) bool) bool {
	return o != nil && (anyContains(o.Partition, test) ||
		slices.ContainsFunc(o.By, func(k SortKey) bool { return k.Expr.Contains(test) }))
}

func anyContains(list []*Expr, test func(*Expr) bool) bool {
	return slices.ContainsFunc(list, func(e *Expr) bool { return e.Contains(test) })
}
