// Package custom describes the destinations that a Go program adds. Package weir has their public
// form and their contract.
package custom

import (
	"context"

	"github.com/weirstream/weir/record"
)

// Destination has the methods of weir.Destination.
type Destination interface {
	Resume(ctx context.Context, first record.Position) (record.Position, error)
	Write(ctx context.Context, records []record.Record, stored, next record.Position) error
	Close() error
}

// Kind is a type of destination that the program has registered. Name selects it in a pipeline, and
// Open gets the options that the sink gives.
type Kind struct {
	Name string
	Open func(ctx context.Context, options map[string]string) (Destination, error)
}

// Target is the compiled form of a sink's section "destination".
type Target struct {
	Kind
	// Options may hold secrets.
	Options map[string]string
	// OnlyTables is true if every input of the sink is a table, and none is a stream. The
	// destination then needs only the last record of each key.
	OnlyTables bool
}
