package trialschema

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/internal/formats/schema/sqlcolumns"
	"github.com/weirstream/weir/internal/sql/types"
)

// deriveFromColumns registers a schema for each source whose SQL table lists its columns. It returns
// the other parts.
func (s *Schemas) deriveFromColumns(ctx context.Context, parts []part) (rest []part, _ error) {
	for _, p := range parts {
		table := s.local.Config.ScriptTable(p.name)
		if p.sink || table == nil || p.Version != "" {
			rest = append(rest, p)
			continue
		}

		var members []types.Member
		for _, c := range table.Fields {
			members = append(members, types.Member{Name: c.Name.Text, Type: c.Type})
		}

		row := sqlcolumns.SchemaType(types.Nest(types.Struct, members...))
		w, err := s.producers.Writer(ctx, p.Options, "weir.row", row)
		if err == nil {
			err = w.Register(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: deriving a schema from the columns of %s: %w", p.path, table.Name, err)
		}
	}
	return rest, nil
}
