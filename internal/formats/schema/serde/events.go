package serde

import (
	"reflect"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema"
)

// eventTypes returns the messages of s that a topic is likely to hold. In a Protobuf file these are
// the top-level messages that are not part of another one.
func eventTypes(s schema.Schema) ([]schema.Message, error) {
	first, err := s.Named("")
	if err != nil {
		return nil, err
	}
	// Only Protobuf has message indexes. In the other formats, a schema is one message.
	if first.Indexes() == nil {
		return []schema.Message{first}, nil
	}
	all := topLevel(s)
	roots := slices.DeleteFunc(slices.Clone(all), func(part schema.Message) bool {
		return slices.ContainsFunc(all, func(whole schema.Message) bool { return contains(whole.Type(), part.Type()) })
	})
	// Each message seems to be part of another one, so none can be ruled out.
	if len(roots) == 0 {
		return all, nil
	}
	return roots, nil
}

func topLevel(s schema.Schema) []schema.Message {
	var all []schema.Message
	for i := 0; ; i++ {
		m, err := s.At([]int{i})
		if err != nil {
			return all
		}
		all = append(all, m)
	}
}

// contains reports whether a field of whole holds records with the fields of part, directly or in a
// list or a map.
func contains(whole, part *schema.Type) bool {
	return slices.ContainsFunc(whole.Fields, func(f schema.Field) bool {
		t := f.Type
		for t.Element != nil {
			t = t.Element
		}
		return t.Kind == schema.Record && len(t.Fields) > 0 && reflect.DeepEqual(t.Fields, part.Fields)
	})
}

// union returns the narrowest type that holds the values of a and b. Different kinds give Any, the
// zero Kind. A field that only one of two records has becomes nullable. A decimal gets the most
// digits of either on each side of the point, and no precision if either has none.
func union(a, b *schema.Type) *schema.Type {
	if a == b {
		return a
	}
	t := &schema.Type{Nullable: a.Nullable || b.Nullable}
	if a.Kind != b.Kind {
		return t
	}
	t.Kind, t.Scale, t.Numeric = a.Kind, max(a.Scale, b.Scale), a.Numeric && b.Numeric
	t.Marks = schema.MarksOf(a, b)
	if a.Precision > 0 && b.Precision > 0 {
		t.Precision = max(a.Precision-a.Scale, b.Precision-b.Scale) + t.Scale
	}
	if a.Element != nil && b.Element != nil {
		t.Element = union(a.Element, b.Element)
	}
	for _, f := range a.Fields {
		if other := b.Field(f.Name); other != nil {
			t.Fields = append(t.Fields, schema.Field{Name: f.Name, Type: union(f.Type, other)})
		} else {
			t.Fields = append(t.Fields, nullable(f))
		}
	}
	for _, f := range b.Fields {
		if a.Field(f.Name) == nil {
			t.Fields = append(t.Fields, nullable(f))
		}
	}
	return t
}

func nullable(f schema.Field) schema.Field {
	t := *f.Type
	t.Nullable = true
	return schema.Field{Name: f.Name, Type: &t}
}
