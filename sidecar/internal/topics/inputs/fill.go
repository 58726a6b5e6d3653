package inputs

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/topology"
)

// sourceError is an error that --accept-loss overrides for the source that Loss names.
type sourceError interface {
	error
	Loss() string
}

// changedFillError rewords an error about the name or the topic of a source with fill. Its author
// has usually chosen neither.
type changedFillError struct{ sourceError }

func (e changedFillError) Error() string {
	return fmt.Sprintf("source %s: its rows, path, table, columns or name have changed since the job read it, "+
		"so all its rows would be added to the earlier ones; undo that change, or use another name (--job)", e.Loss())
}

func (e changedFillError) Unwrap() error { return e.sourceError }

// explainFill returns err, reworded if it concerns a source with fill.
func explainFill(g *topology.Graph, err error) error {
	if cause, ok := errors.AsType[sourceError](err); ok && g.Fills()[Node(g, cause.Loss()).Topic] != nil {
		return changedFillError{cause}
	}
	return err
}
