package avro

import "github.com/weirstream/weir/internal/formats/schema"

// maxTypeNodes bounds the size of a Type. A schema can use a named type many times, so its tree can
// be exponentially larger than its text.
const maxTypeNodes = 50_000

// typeOf converts n to a schema.Type. If that would have more than maxTypeNodes nodes, it tries again
// with half the depth, and describes everything deeper as Any. The try with one level has no limit,
// so the top-level fields are always described.
func typeOf(n *node) *schema.Type {
	for levels := schema.MaxDepth; ; levels /= 2 {
		b := typeBuilder{open: map[*node]bool{}, unlimited: levels == 1}
		if t := b.build(n, levels); !b.full() {
			return t
		}
	}
}

// typeBuilder is one try of typeOf. It counts its nodes toward maxTypeNodes, unless it is
// unlimited, as the last try is.
type typeBuilder struct {
	// open has the records that enclose the current node.
	open      map[*node]bool
	nodes     int
	unlimited bool
}

func (b *typeBuilder) full() bool { return b.nodes > maxTypeNodes && !b.unlimited }

// build returns a new tree that nests records, lists and maps at most levels deep. Anything deeper,
// and a record within itself, is the zero Type, which is Any.
func (b *typeBuilder) build(n *node, levels int) *schema.Type {
	b.nodes++
	switch {
	case b.full():
		return &schema.Type{}
	case n.kind == kindUnion:
		return b.union(n, levels)
	case n.logical != logicalNone || n.kind < kindArray: // the kinds before kindArray contain no other types
		return leafType(n)
	case levels == 0 || b.open[n]:
		return &schema.Type{}
	case n.kind == kindArray:
		return &schema.Type{Kind: schema.List, Element: b.build(n.element, levels-1)}
	case n.kind == kindMap:
		return &schema.Type{Kind: schema.Map, Element: b.build(n.element, levels-1)}
	}
	t := &schema.Type{Kind: schema.Record}
	b.open[n] = true
	for _, f := range n.fields {
		t.Fields = append(t.Fields, schema.Field{Name: f.name, Type: b.build(f.typ, levels-1)})
	}
	delete(b.open, n)
	return t
}

func (b *typeBuilder) union(n *node, levels int) *schema.Type {
	var types []*schema.Type
	for i, branch := range n.branches {
		switch {
		case branch.kind == kindNull:
		case n.members != nil:
			types = append(types, rowType(branch, n.members[i], b.build(branch, levels)))
		default:
			types = append(types, b.build(branch, levels))
		}
	}
	t := merge(types)
	t.Nullable = n.nullable()
	if t.Kind == schema.Record && n.isChoice() && n.members == nil {
		t.Marks = n.neededMarks()
	}
	return t
}

var (
	plainKinds = [...]schema.Kind{
		kindBoolean: schema.Bool, kindInt: schema.Int, kindLong: schema.Int, kindFloat: schema.Float,
		kindDouble: schema.Float,
		kindBytes:  schema.Bytes, kindString: schema.String, kindFixed: schema.Bytes, kindEnum: schema.String,
	}
	logicalKinds = [...]schema.Kind{
		logicalDecimal: schema.Decimal, logicalBigDecimal: schema.Decimal, logicalVariableDecimal: schema.Decimal,
		logicalUUID: schema.UUID, logicalDuration: schema.Record, logicalDate: schema.Date, logicalTime: schema.Time,
		logicalTimestamp: schema.Timestamp, logicalLocalTimestamp: schema.LocalTimestamp,
	}
)

// leafType returns the type of a node that has a logical type or contains no other types. A
// negative scale becomes digits before the point: decimal(3,-2) is decimal(5,0).
func leafType(n *node) *schema.Type {
	if n.logical == logicalNone {
		return &schema.Type{Kind: plainKinds[n.kind], Nullable: n.kind == kindNull, Zoned: n.zoned}
	}
	t := &schema.Type{Kind: logicalKinds[n.logical], Scale: max(n.scale, 0)}
	if n.precision > 0 {
		t.Precision = max(n.precision-min(n.scale, 0), t.Scale)
	}
	if n.logical == logicalDuration {
		for _, name := range durationFields {
			t.Fields = append(t.Fields, schema.Field{Name: name, Type: &schema.Type{Kind: schema.Int}})
		}
	}
	return t
}

// merge returns a type for the values of all the given types. Decimals that differ give a decimal
// without precision and scale. Any other difference in kind or scale gives Any.
func merge(types []*schema.Type) *schema.Type {
	if len(types) == 0 {
		return &schema.Type{}
	}
	if len(types) == 1 {
		return types[0]
	}
	merged := &schema.Type{Kind: types[0].Kind, Precision: types[0].Precision, Scale: types[0].Scale}
	var elements []*schema.Type
	for _, t := range types {
		alike := t.Precision == merged.Precision && t.Scale == merged.Scale
		switch {
		case t.Kind != merged.Kind || !alike && t.Kind != schema.Decimal:
			merged = &schema.Type{Nullable: merged.Nullable}
		case !alike:
			merged.Precision, merged.Scale = 0, 0
		}
		merged.Nullable = merged.Nullable || t.Nullable
		elements = append(elements, t.Element)
	}
	switch merged.Kind {
	case schema.List, schema.Map:
		merged.Element = merge(elements)
	case schema.Record:
		merged.Fields, merged.Marks = mergeFields(types), schema.MarksOf(types...)
	}
	return merged
}

// mergeFields returns the fields of all records. A field that some record lacks is nullable.
func mergeFields(records []*schema.Type) (fields []schema.Field) {
	byName := map[string][]*schema.Type{}
	for _, record := range records {
		for _, f := range record.Fields {
			if byName[f.Name] == nil {
				fields = append(fields, f)
			}
			byName[f.Name] = append(byName[f.Name], f.Type)
		}
	}
	for i, f := range fields {
		t := merge(byName[f.Name])
		t.Nullable = t.Nullable || len(byName[f.Name]) < len(records)
		fields[i].Type = t
	}
	return fields
}
