package query

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/tabledef"
	"github.com/weirstream/weir/topology"
)

// maxStandInBytes limits the rows of a file that stands in for a database table.
const maxStandInBytes = 256 << 20

// standInForDatabase lets the lookups in a jdbc table read the file that the user has given for
// that table, instead of the database. It loads those files, and replaces c.Graph with a graph that
// has their rows.
func (s *session) standInForDatabase(ctx context.Context, p *lower.Pipeline, c *config.Config) error {
	tables := map[string]*tabledef.Table{}
	for _, l := range p.Lookups {
		if l.Table.File != "" {
			tables[l.Operator] = l.Table
		}
	}
	if len(tables) == 0 {
		return nil
	}

	for _, l := range offline.Lookups(&c.Spec) {
		if t := tables[l.Operator]; t != nil {
			rows, err := s.Files[t.File].allRows(ctx, t)
			if err != nil {
				return InputError{err}
			}
			l.StandIn(rows)
		}
	}

	graph, faults := topology.Compile(c.Spec)
	for _, f := range faults {
		at, _ := p.Locate(f.Path)
		s.report.Errorf(at, "the input of this lookup is invalid: %s", f.Message)
	}
	c.Graph = graph
	return s.flush()
}

// allRows returns the whole input as JSON lines.
func (in *Input) allRows(ctx context.Context, t *tabledef.Table) (lines []byte, _ error) {
	p, err := in.start(fileColumns(t))
	if err != nil {
		return nil, err
	}
	defer p.close()

	for ctx.Err() == nil {
		chunk, err := p.chunk()
		for _, r := range chunk {
			if _, invalid := lazyjson.Value(r.Value); invalid != nil {
				return nil, fmt.Errorf("%s:%d: %w", in.name, r.Line, invalid)
			}
			if r.Deletes {
				return nil, fmt.Errorf("%s:%d: the file of a jdbc table cannot delete a row; remove both lines", in.name, r.Line)
			}
			lines = append(append(lines, r.Value...), '\n')
		}

		switch {
		case len(lines) > maxStandInBytes:
			return nil, fmt.Errorf("%s has more than 256 MiB of rows; use a smaller file, or the database", in.name)
		case errors.Is(err, io.EOF):
			return lines, nil
		case err != nil:
			return nil, err
		case len(chunk) == 0:
			pause(ctx, in.pipe.arrived)
		}
	}
	return nil, ctx.Err()
}
