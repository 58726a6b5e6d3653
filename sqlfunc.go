package weir

import "errors"

// WithScalarFunc registers the function that a SQL script declares with
// "CREATE FUNCTION name(...) RETURNS type LANGUAGE GO". A is a struct with a field for each parameter.
// encoding/json converts the arguments and the result, so NULL needs a pointer.
//
// Weir calls fn concurrently, and may repeat a call. After a panic, or an error other than [Retry],
// the row goes to on_error. Main exits with status 2 if fn is nil, or if the name is invalid or taken.
func WithScalarFunc[A, R any](name string, fn func(args A) (R, error)) Option {
	if fn == nil {
		return WithTableFunc[A, R](name, nil)
	}

	return WithTableFunc(name, func(args A) ([]R, error) {
		result, err := fn(args)
		return []R{result}, err
	})
}

// WithTableFunc is [WithScalarFunc] for "RETURNS TABLE (...)". R is a struct with a field for each column.
func WithTableFunc[A, R any](name string, fn func(args A) ([]R, error)) Option {
	if fn == nil {
		return WithFunc[A, struct{}, R](name, nil)
	}

	return WithFunc(name, func(c *Context[struct{}, R], e Event[A]) error {
		if e.Value == nil { // only the verb process sends such an event
			return errors.New("the function needs arguments, and got a tombstone")
		}

		rows, err := fn(*e.Value)
		for _, row := range rows {
			c.Emit(row)
		}
		return err
	})
}
