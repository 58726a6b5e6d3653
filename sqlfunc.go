package weir

import (
	"errors"
	"reflect"

	"github.com/weirstream/weir/internal/formats/typedjson"
)

// WithScalarFunc registers the function that a SQL script declares with "CREATE FUNCTION name(...)
// RETURNS type LANGUAGE GO". The type A is a struct with a field for each SQL parameter.
// encoding/json converts the arguments and the result, so NULL needs a pointer. A field of type
// time.Time also accepts a DATE or a TIMESTAMP, which has no zone and is read as UTC. A float
// also accepts NaN and the infinities, but returning one is a record error.
//
// Weir calls fn concurrently, and may repeat a call. After a panic, or an error other than [Retry],
// the row goes to on_error. Main exits with status 2 if fn is nil, or if the name is invalid or taken.
func WithScalarFunc[A, R any](name string, fn func(args A) (R, error)) Option {
	if fn == nil {
		// Pass the nil on, so that Main reports it. A wrapper would hide it until the first call.
		return WithTableFunc[A, R](name, nil)
	}

	return WithTableFunc(name, func(args A) ([]R, error) {
		result, err := fn(args)
		return []R{result}, err
	})
}

// WithTableFunc registers fn as a SQL function that is declared with "RETURNS TABLE (...)". R is a
// struct with a field for each column. The other rules are those of [WithScalarFunc].
func WithTableFunc[A, R any](name string, fn func(args A) ([]R, error)) Option {
	if fn == nil {
		// As in WithScalarFunc, Main must see the nil.
		return WithFunc[A, struct{}, R](name, nil)
	}

	return withRows(name, fn)
}

// valueDecoder returns the decoder for the values that a function gets. It also reads the JSON of
// SQL values. A DATE or a TIMESTAMP has no UTC offset, and encoding/json requires one for a
// time.Time. So if a value does not decode as it is, the decoder adds the offsets and tries again.
func valueDecoder[E any]() func([]byte, *E) error {
	decode, t := typedjson.SQLDecoder[E](), reflect.TypeFor[E]()
	if !typedjson.HasTime(t) {
		return decode
	}
	return func(text []byte, into *E) error {
		if decode(text, into) == nil {
			return nil
		}
		*into = *new(E)
		return decode(typedjson.WithOffsets(text, t), into)
	}
}

// withRows registers fn as a function without state. The value of an event holds the arguments, and
// each returned row becomes a result.
func withRows[A, R any](name string, fn func(args A) ([]R, error)) Option {
	return WithFunc(name, func(c *Context[struct{}, R], e Event[A]) error {
		// A SQL call always has arguments. An event without a value arrives only if a YAML pipeline
		// runs this function with the verb "process".
		if e.Value == nil {
			return errors.New("the function needs arguments, and got a tombstone")
		}

		rows, err := fn(*e.Value)
		for _, row := range rows {
			c.Emit(row)
		}
		return err
	})
}
