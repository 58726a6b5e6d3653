package inputs

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// A source with fill reads a finite input, such as a file, that Weir has copied to a topic. If that
// input or the source's name changes, the job would add all its rows again. This file refuses that.

// checkFillNames fails if a new source has the input of a removed one. Their topics can differ,
// because the default topic depends on the name of the source.
func checkFillNames(s *settings.Settings, edit string, resuming map[string]bool, positions []record.Position) error {
	fills := s.Graph.Fills()
	for _, node := range s.Graph.Sources {
		in := fills[node.Topic]
		// Only a new source with fill is checked, unless --accept-loss names it.
		if in == nil || resuming[node.Name] || s.AcceptsLoss(consent.Value(node.Name, edit)) {
			continue
		}

		// The default topic begins with the job's name. A job that was started from another job's
		// savepoint has positions with that other name, so only the rest of the topic is compared.
		for _, p := range positions {
			if Node(s.Graph, p.Source) == nil && strings.HasSuffix(p.Topic, in.Topic("", p.Source)) {
				return &consumer.RenamedSourceError{Topic: p.Topic, Old: p.Source, New: node.Name, Edit: edit}
			}
		}
	}
	return nil
}

// sourceError is an error that --accept-loss overrides for the source that Loss names.
type sourceError interface {
	error
	Loss() string
}

// changedFillError rewords an error about the name or the topic of a source with fill. Weir usually
// generates both, so the original error would mean little to the pipeline's author.
type changedFillError struct {
	sourceError
	source string
}

func (e changedFillError) Error() string {
	return fmt.Sprintf("source %s: its rows, path, table, columns or name have changed since the job read it, "+
		"so all its rows would be added to the earlier ones; undo that change, or use another name (--job)", e.source)
}

func (e changedFillError) Unwrap() error { return e.sourceError }

// explainFill returns err, reworded if it concerns a source with fill.
func explainFill(g *topology.Graph, err error) error {
	cause, ok := errors.AsType[sourceError](err)
	if !ok {
		return err
	}
	if source, _ := consent.Split(cause.Loss()); g.Fills()[Node(g, source).Topic] != nil {
		return changedFillError{cause, source}
	}
	return err
}
