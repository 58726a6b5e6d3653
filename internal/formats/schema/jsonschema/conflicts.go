package jsonschema

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// Conflicts implements schema.Message. It compares types, enums, scales, required properties and
// whether objects are open or closed, but not bounds, patterns or conditions.
func (m *message) Conflicts(writer schema.Message) []string {
	w, ok := writer.(*message)
	if !ok {
		return []string{reason("", "the earlier schema is not JSON Schema")}
	}
	c := comparison{writer: w.newWalker(), reader: m.newWalker()}
	return c.schemas("", all{w.selected}, all{m.selected}, 0)
}

// Resembles implements schema.Message. It reports whether writer may be this schema under another
// name. The name is the optional title, so if either schema has none, the result is true.
func (m *message) Resembles(writer schema.Message) bool {
	if m.Name() == "" || writer.Name() == "" {
		return true
	}
	shared := slices.ContainsFunc(m.Type().Fields, func(f schema.Field) bool { return writer.Type().Field(f.Name) != nil })
	return shared && len(m.Conflicts(writer)) == 0
}

// Missing implements schema.Message.
func (m *message) Missing(writer schema.Message) (names []string) {
	for _, f := range m.Type().Fields {
		if writer.Type().Field(f.Name) == nil {
			names = append(names, f.Name)
		}
	}
	return names
}

// comparison walks over the writer's and the reader's schema together. To detect recursion, it
// keeps the pairs of schemas that are being compared in reader.open.
type comparison struct{ writer, reader *walker }

func (c *comparison) exhausted() bool { return c.writer.exhausted() || c.reader.exhausted() }

// schemas tells why some values that satisfy written do not satisfy read. For each variant of the
// writer and each JSON type that it allows, one variant of the reader must take the values. If read
// lists no schema, it allows everything. A pair that recurs, or lies beyond the limits, counts as
// compatible.
func (c *comparison) schemas(path string, written, read all, depth int) (reasons []string) {
	key := written.key() + "\n" + read.key()
	if len(read) == 0 || c.reader.open[key] || depth > schema.MaxDepth {
		return nil
	}
	c.reader.open[key] = true
	defer delete(c.reader.open, key)
	writers, readers := c.writer.variants(written), c.reader.variants(read)
	switch has, allowed := allowedBy(writers), allowedBy(readers); {
	case c.exhausted():
		return nil
	case has == anyTypes && allowed != anyTypes:
		return []string{reason(path, "the writer allows any value, but the reader only %s", allowed)}
	case has&^allowed != 0:
		return []string{reason(path, "the writer has %s, but the reader has %s", has, allowed)}
	}
	for _, w := range writers {
		for _, types := range []jsonTypes{nulls, booleans, integers, fractions, strs, arrays, objects} {
			if w.types()&types != 0 {
				reasons = append(reasons, c.closest(path, w, allowing(readers, types), types, depth)...)
			}
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// closest compares the values of one JSON type in w with each variant in readers. It returns nil if
// one of them takes the values, and otherwise the shortest list of reasons.
func (c *comparison) closest(path string, w variant, readers []variant, types jsonTypes, depth int) (best []string) {
	if reasons := missingValues(path, w, readers, types); reasons != nil {
		return reasons
	}
	for i, r := range readers {
		var reasons []string
		switch types {
		case fractions:
			reasons = c.scales(path, w, r)
		case arrays:
			reasons = c.schemas(path+"[]", w.items(), r.items(), depth+1)
		case objects:
			reasons = c.objects(path, w, r, depth+1)
		}
		if len(reasons) == 0 {
			return nil
		}
		if i == 0 || len(reasons) < len(best) {
			best = reasons
		}
	}
	return best
}

// missingValues returns a reason if every variant in readers has an enum or a const, and w may have
// a value of the given JSON type that none of them lists.
func missingValues(path string, w variant, readers []variant, types jsonTypes) []string {
	var allowed []any
	for _, r := range readers {
		values, ok := r.values()
		// A reader without an enum takes every value of the type. So does any reader here for the
		// type null, which has only one value.
		if !ok || types == nulls {
			return nil
		}
		allowed = append(allowed, values...)
	}
	values, ok := w.values()
	if !ok {
		return []string{reason(path, "the reader allows only the values of its enum")}
	}
	for _, value := range values {
		if typeOfValue(value) == types &&
			!slices.ContainsFunc(allowed, func(a any) bool { return reflect.DeepEqual(a, value) }) {
			text, _ := json.Marshal(value) // The value has come from JSON.
			return []string{reason(path, "the reader's enum lacks %s", logical.Show(text))}
		}
	}
	return nil
}

// scales returns a reason if the reader has a decimal, and the writer's numbers may have more
// digits after the point.
func (c *comparison) scales(path string, w, r variant) []string {
	written, read := c.writer.numberType(w), c.reader.numberType(r)
	if read.Kind == schema.Decimal && (written.Kind != schema.Decimal || written.Scale > read.Scale) {
		return []string{reason(path, "the writer may have more than the reader's %d digits after the point", read.Scale)}
	}
	return nil
}

// objects follows Confluent's rules. A writer with open content may have used any name for any
// value, so a reader cannot add a property. A new required property needs a default.
func (c *comparison) objects(path string, w, r variant, depth int) (reasons []string) {
	required := w.required()
	for _, name := range r.required() {
		if _, ok := slices.BinarySearch(required, name); !ok && c.reader.defaultOf(r, name) == nil {
			reasons = append(reasons, reason(join(path, name), "the field is required, but the writer may leave it out"))
		}
	}
	for _, name := range slices.Concat(c.writer.names(w), slices.DeleteFunc(c.reader.names(r), w.declares)) {
		c.reader.steps++
		if c.exhausted() {
			return nil
		}
		reasons = append(reasons, c.property(join(path, name), name, w, r, depth)...)
	}
	switch {
	case w.closed():
		return reasons
	case r.closed():
		return append(reasons, reason(path, "the writer allows additional properties, but the reader does not"))
	}
	return append(reasons, c.schemas(path+"[]", w.additional(), r.additional(), depth)...)
}

// property compares the schemas of one property, which w or r declares. If the writer has no schema
// for it but allows it, old values may have anything under that name.
func (c *comparison) property(path, name string, w, r variant, depth int) []string {
	written, isWritten := w.property(name)
	read, isRead := r.property(name)
	switch {
	case !isWritten:
		return nil
	case !isRead:
		return []string{reason(path, "the writer has the field, but the reader allows no additional properties")}
	}
	reasons := c.schemas(path, written, read, depth)
	if len(reasons) > 0 && len(written) == 0 {
		return []string{
			reason(path, "the field is new, and the writer may have used its name because it allows additional properties"),
		}
	}
	return reasons
}
