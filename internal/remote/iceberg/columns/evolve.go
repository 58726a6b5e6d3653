package columns

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	ice "github.com/apache/iceberg-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/metadata"
)

// Evolve returns the schema that a table needs for the fields of t, or nil if its own will do. It
// adds columns, and widens those whose fields are declared. It never removes, renames or narrows
// one.
func Evolve(table *metadata.Table, t *iceberg.Target) (*ice.Schema, error) {
	e := &evolution{table: table, widens: t.Declared, ids: idSource{last: table.LastColumnID}}
	fields := e.record("", table.Schema.Fields(), t.Fields)
	e.checkKey(fields, t.Key)
	if len(e.problems) > 0 || !e.changed {
		return nil, errors.Join(e.problems...)
	}

	id := 0
	for _, s := range table.Schemas {
		id = max(id, s.ID+1)
	}
	return ice.NewSchemaWithIdentifiers(id, table.Schema.IdentifierFieldIDs, fields...), nil
}

type evolution struct {
	table    *metadata.Table
	widens   bool
	ids      idSource
	changed  bool
	problems []error
}

func (e *evolution) refuse(format string, args ...any) {
	e.problems = append(e.problems, fmt.Errorf(format, args...))
}

// record returns the columns of a struct. prefix is its path with a dot, or empty for the table.
func (e *evolution) record(prefix string, have []ice.NestedField, want []schema.Field) []ice.NestedField {
	columns, written := slices.Clone(have), map[int]string{}
	for _, f := range want {
		i := Find(have, f.Name)
		if i < 0 {
			e.checkNotRenamed(prefix + f.Name)
			columns, e.changed = append(columns, e.ids.fields([]schema.Field{f})...), true
			continue
		}
		if other, taken := written[i]; taken {
			e.refuse("the fields %s and %s both match the table's column %s%s; rename one", other, f.Name, prefix, have[i].Name)
		}
		columns[i].Type, written[i] = e.fit(prefix+f.Name, have[i].Type, f.Type), f.Name
	}

	for i, c := range have {
		switch _, isWritten := written[i]; {
		case isWritten, !datafile.Default(c.Type, c.WriteDefault).IsNull():
		case c.WriteDefault != nil:
			e.refuse("the table's column %s%s has a default that Weir cannot write; "+
				"add it to the sink's columns, or drop the default", prefix, c.Name)
		case c.Required:
			e.refuse("the table's column %s%s is required, but the job does not write it; add it to the sink's columns",
				prefix, c.Name)
		}
	}
	return columns
}

// checkNotRenamed refuses a new column with the former name of another. The values of one field
// would be spread over both.
func (e *evolution) checkNotRenamed(path string) {
	for _, old := range e.table.Schemas {
		was, existed := old.FindFieldByName(path)
		if now, exists := e.table.Schema.FindColumnName(was.ID); existed && exists {
			e.refuse("the table's column %s was renamed to %s; use that name in the job, or add a column %[1]s to the table",
				path, now)
			return
		}
	}
}

// fit returns the type that a column needs for values of the type want.
func (e *evolution) fit(path string, have ice.Type, want *schema.Type) ice.Type {
	switch have := have.(type) {
	case *ice.StructType:
		if want.Kind == schema.Record {
			return &ice.StructType{FieldList: e.record(path+".", have.FieldList, want.Fields)}
		}
	case *ice.ListType:
		if want.Kind == schema.List {
			list := *have
			list.Element = e.fit(path+".element", have.Element, want.Element)
			return &list
		}
	case *ice.MapType:
		if want.Kind == schema.Map {
			entries := *have
			entries.ValueType = e.fit(path+".value", have.ValueType, want.Element)
			return &entries
		}
	default:
		natural := primitiveOf(want)
		if isWider(natural, have) && e.widens {
			e.changed = true
			return natural
		}
		if natural != nil && (natural.Equals(have) || isWider(natural, have) || takes(have, want)) {
			return have
		}
	}
	e.refuse("the table's column %s has the type %s, but the job writes %s; cast the value, or use another column",
		path, have, new(idSource).typeOf(want))
	return have
}

// isWider reports whether Iceberg lets a column of the type narrow be promoted to wide.
func isWider(wide, narrow ice.Type) bool {
	switch wide := wide.(type) {
	case ice.Int64Type:
		return narrow.Equals(ice.Int32Type{})
	case ice.Float64Type:
		return narrow.Equals(ice.Float32Type{})
	case ice.DecimalType:
		narrow, ok := narrow.(ice.DecimalType)
		return ok && narrow.Scale() == wide.Scale() && narrow.Precision() < wide.Precision()
	}
	return false
}

// takes reports whether a column can take values of another type. Each value is still checked.
func takes(column ice.Type, values *schema.Type) bool {
	switch kind := values.Kind; column := column.(type) {
	case ice.Int64Type:
		return kind == schema.Int
	case ice.Float64Type:
		return kind == schema.Float
	case ice.DecimalType:
		return kind == schema.Int || kind == schema.Decimal && (values.Scale <= column.Scale() || values.Quotient)
	case ice.StringType:
		return kind == schema.UUID
	case ice.FixedType:
		return kind == schema.Bytes
	case ice.UUIDType, ice.DateType, ice.TimeType, ice.TimestampType, ice.TimestampTzType:
		return kind == schema.String
	}
	return false
}

// checkKey refuses a key that is not the table's, or whose column the existing rows lack.
func (e *evolution) checkKey(columns []ice.NestedField, key []string) {
	var ids []int
	for _, name := range key {
		id := columns[Find(columns, name)].ID
		ids = append(ids, id)
		if id > e.table.LastColumnID {
			e.refuse("the table has no column %s, which is part of the job's key; write to a new table", name)
		}
	}

	own := slices.Sorted(slices.Values(e.table.Schema.IdentifierFieldIDs))
	if len(ids) == 0 || len(own) == 0 || slices.Equal(own, slices.Sorted(slices.Values(ids))) {
		return
	}
	var names []string
	for _, id := range own {
		name, _ := e.table.Schema.FindColumnName(id)
		names = append(names, name)
	}
	e.refuse("the table's key is (%s), but the job's is (%s); use the same key, or write to a new table",
		strings.Join(names, ", "), strings.Join(key, ", "))
}
