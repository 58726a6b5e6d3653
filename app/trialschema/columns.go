package trialschema

import (
	"context"
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/sqlcolumns"
)

// deriveFromColumns registers a schema for each source whose SQL table lists its columns. It
// returns the other parts. A part is the keys or the values of a source or a sink; see part.go. The
// columns cannot replace the schema of Debezium events in Avro (AvroEvents), which wrap the row in
// an envelope. Nor can they replace a specific version that the source asks for.
func (s *Schemas) deriveFromColumns(ctx context.Context, parts []part) (rest []part, _ error) {
	for _, p := range parts {
		table := s.local.Config.ScriptTable(strings.TrimSuffix(p.name, ".key"))
		if p.sink || table == nil || table.AvroEvents || p.Version != "" {
			rest = append(rest, p)
			continue
		}

		name, columns := "weir.row", table.Fields
		if p.Key {
			name, columns = "weir.key", table.KeyColumns()
		}
		var members []types.Member
		for _, c := range columns {
			members = append(members, types.Member{Name: c.Name.Text, Type: c.Type})
		}

		row := sqlcolumns.SchemaType(types.Nest(types.Struct, members...))
		w, err := s.producers.Writer(ctx, p.Options, name, row)
		if err == nil {
			err = w.Register(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: deriving a schema from the columns of %s: %w", p.path, table.Name, err)
		}
	}
	return rest, nil
}

// lacksRegistrySettings reports whether the settings of the configured registry refer to an
// environment variable or a file that is absent.
func (s *Schemas) lacksRegistrySettings() bool {
	client, err := s.local.Registry()
	if client != nil {
		client.Close()
	}
	return err != nil
}
