package jsonschema

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/report/clip"
)

// decimals tells where the values of a schema have decimals of Kafka Connect. The schema calls them
// numbers, but Confluent's JsonSchemaConverter writes their unscaled bytes in base64 by default.
// A nil *decimals stands for a value without any.
type decimals struct {
	// here is true if the value itself is such a decimal, with the given scale.
	here  bool
	scale int
	// members are those of an object. others is for its undeclared members, and items for an array.
	members       map[string]*decimals
	others, items *decimals
	// declared has the names of an object's properties, with or without decimals.
	declared []string
}

// decimalsOf finds the decimals in the values that satisfy schemas. found is nil, or the result for
// another alternative of the same value, which is then extended. The result is nil if there are no
// decimals. The search stops where a schema recurs, and at the limits of the walk.
func (w *walker) decimalsOf(found *decimals, schemas all, depth int) *decimals {
	key := schemas.key()
	if len(schemas) == 0 || w.open[key] || w.exhausted() || depth >= schema.MaxDepth {
		return found
	}
	w.open[key] = true
	defer delete(w.open, key)
	if found == nil {
		found = &decimals{members: map[string]*decimals{}}
	}
	for _, v := range w.variants(schemas) {
		w.addDecimals(found, v, depth+1)
	}
	if !found.here && len(found.members) == 0 && found.others == nil && found.items == nil {
		return nil
	}
	return found
}

// addDecimals adds the decimals of one variant to d: the value itself, or those in its members and
// elements. If the variant allows strings, a string need not be base64, so it counts as no decimal.
func (w *walker) addDecimals(d *decimals, v variant, depth int) {
	if v.types()&strs == 0 && unquoted(w.texts.keyword(v, "title")) == connectDecimal {
		scale, err := strconv.Atoi(unquoted(member(w.texts.keyword(v, connectParameters), "scale")))
		d.here, d.scale = err == nil, scale
		return
	}
	names := w.names(v)
	w.steps += len(names)
	d.declared = append(d.declared, names...)
	for _, name := range names {
		schemas, _ := v.property(name)
		if inner := w.decimalsOf(d.members[name], schemas, depth); inner != nil {
			d.members[name] = inner
		}
	}
	if len(names) == 0 {
		d.others = w.decimalsOf(d.others, v.additional(), depth)
	}
	d.items = w.decimalsOf(d.items, v.items(), depth)
}

// outline allows only values that convert leaves as they are. Those have no string in the place of a
// decimal, and no name that convert would spell otherwise.
func (d *decimals) outline() *outline {
	if d == nil {
		return nil
	}
	m := &outlinedMembers{others: d.others.outline(), refusesEscapes: true}
	for _, name := range d.declared {
		// Several variants may declare a name. Its outline is built once, or the work would multiply
		// at each level.
		if _, isAdded := m.positions[name]; !isAdded {
			m.property(name, cmp.Or(d.members[name].outline(), m.others))
		}
	}
	o := &outline{types: anyTypes, items: d.items.outline(), members: m}
	if d.here {
		o.types &^= strs
	}
	return o
}

// convert appends valid JSON with a number in place of each decimal in base64.
func (d *decimals) convert(dst, value []byte) (_ []byte, err error) {
	switch {
	case d == nil:
	case value[0] == '"' && d.here:
		var buf [logical.MaxUnscaledBytes]byte
		if unscaled, err := logical.ParseBytes(buf[:0], value); err == nil && len(unscaled) > 0 {
			return logical.AppendDecimal(dst, unscaled, d.scale)
		}
	case value[0] == '[' && d.items != nil:
		dst = append(dst, '[')
		err = lazyjson.Elements(value, func(element []byte) (err error) {
			dst, err = d.items.convert(dst, element)
			dst = append(dst, ',')
			return err
		})
		return logical.CloseWith(dst, ']'), err
	case value[0] == '{':
		dst = append(dst, '{')
		err = lazyjson.Members(value, func(name, member []byte) (err error) {
			dst, err = cmp.Or(d.members[string(name)], d.others).convert(append(lazyjson.AppendQuoted(dst, name), ':'), member)
			dst = append(dst, ',')
			if err != nil {
				return fmt.Errorf("field %s: %w", clip.Middle(string(name), maxQuotedBytes), err)
			}
			return nil
		})
		return logical.CloseWith(dst, '}'), err
	}
	return append(dst, value...), nil
}
