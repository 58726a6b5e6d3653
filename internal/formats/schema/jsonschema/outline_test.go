package jsonschema

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// drawer draws schemas and values from few names and constants, so that they often fit each other.
type drawer struct{ *rand.Rand }

func (d drawer) one(texts ...string) string { return texts[d.IntN(len(texts))] }

func (d drawer) some(most int, draw func() string) string {
	parts := make([]string, d.IntN(most+1))
	for i := range parts {
		parts[i] = draw()
	}
	return strings.Join(parts, ",")
}

func (d drawer) name() string { return d.one(`'a'`, `'a'`, `'b'`, `'\u0061'`, `'\ud800'`, `'\ufffd'`) }

func (d drawer) value(depth int) string {
	switch kind := d.IntN(4); {
	case depth > 0 && kind < 2:
		return "{" + d.some(3, func() string { return d.name() + ": " + d.value(depth-1) }) + "}"
	case depth > 0 && kind == 2:
		return "[" + d.some(2, func() string { return d.value(depth - 1) }) + " ]"
	}
	return d.one("null", "true", "false", "1", "-0", "1.0", "1.5", "1e2", "1E-2", "''", "'a'", `'\u0061'`, `'\ud800'`,
		"'2027-01-09'")
}

func (d drawer) schema(depth int) string {
	if d.IntN(12) == 0 {
		return d.one("true", "false")
	}
	return "{" + d.some(3, func() string { return d.keyword(depth) }) + "}"
}

func (d drawer) keyword(depth int) string {
	inner := func() string { return d.schema(depth - 1) }
	typed := func() string { return "{" + d.types() + "," + d.keyword(depth-1) + "}" }
	switch kind := d.IntN(12); {
	case kind == 0:
		return d.one("'minimum':2", "'format':'date'", `'enum':[1,null,true,'a','\ufffd']`, "'minItems':1",
			"'maxProperties':1", "'title':'t'", "'unevaluatedProperties':false", "'patternProperties':{'^b':{}}",
			"'prefixItems':[{}]")
	case kind == 1:
		return "'required':[" + d.name() + d.one("", ",'b'") + "]"
	case kind == 2:
		return "'$ref':" + d.one("'#'", "'#/definitions/d'")
	case kind < 6 || depth <= 0:
		return d.types()
	case kind < 8:
		return "'properties':{" + d.some(2, func() string { return d.name() + ":" + inner() }) + "}"
	case kind == 8:
		return d.one("'items':", "'additionalProperties':", "'additionalProperties':", "'not':") + inner()
	case kind == 9:
		return "'additionalProperties':false"
	}
	keyword := d.one("'oneOf'", "'oneOf'", "'anyOf'", "'allOf'", "'items'")
	return keyword + ":[" + typed() + "," + d.one(typed(), inner()) + "]"
}

func (d drawer) types() string {
	return "'type':" + d.one("'null'", "'boolean'", "'integer'", "'number'", "'string'", "'array'", "'object'", "'object'",
		"['object','null']", "['integer','array']")
}

var drafts = []string{
	"http://json-schema.org/draft-04/schema#", "http://json-schema.org/draft-07/schema#",
	"https://json-schema.org/draft/2019-09/schema", "https://json-schema.org/draft/2020-12/schema",
}

func TestAnOutlineAllowsOnlyWhatTheLibraryAllows(t *testing.T) {
	var valid, allowed, refused int
	for seed := range testrun.Seeds(t, 2000) {
		d := drawer{rand.New(rand.NewPCG(seed, 0))}
		text := fmt.Sprintf("{'$schema':'%s','definitions':{'d':%s},%s,%s}",
			d.one(drafts...), d.schema(2), d.keyword(3), d.one("'title':'t'", d.keyword(3)))
		parsed, err := Format.Parse(source(text))
		if err != nil {
			continue // as with a boolean schema in draft 4
		}
		m := must(parsed.At(nil)).(*message)
		if m.outline().schema != nil {
			continue
		}

		for range 40 {
			value := []byte(source(d.value(3)).Text)
			tree := must(validator.UnmarshalJSON(bytes.NewReader(value)))
			isAllowed, err := m.outline().isSurelyValid(must(appendCompact(nil, value, true))), m.selected.Validate(tree)
			switch {
			case isAllowed && err != nil:
				t.Fatalf("the outline of %s allows %s, but: %v", text, value, err)
			case isAllowed:
				valid, allowed = valid+1, allowed+1
			case err == nil:
				valid++
			default:
				refused++
			}
		}
	}
	if refused == 0 || allowed < valid*9/10 {
		t.Errorf("outlines allow %d of %d valid values; %d values are invalid", allowed, valid, refused)
	}
}

// damaged returns a value that is mostly compact, and sometimes no JSON or beyond a limit.
func (d drawer) damaged() []byte {
	text := source(d.value(3)).Text
	if d.IntN(8) > 0 {
		text = strings.ReplaceAll(text, " ", "")
	}
	at := d.IntN(len(text))
	switch d.IntN(12) {
	case 0:
		text = text[:at]
	case 1:
		text = text[:at] + text[at+1:]
	case 2, 3:
		text = text[:at] + d.one(",", ":", `"`, `\`, "{", "}", "[", "]", " ", "0", "-", "\xff", "\n", "\ufeff") + text[at:]
	case 4:
		levels := schema.MaxDepth - d.IntN(3)
		opening := d.one("[", `{"a":`)
		text = strings.Repeat(opening, levels) + text + strings.Repeat(string(opening[0]+2), levels)
	case 5:
		text = strings.Replace(text, "1", d.one("1e999", "1e1000", strings.Repeat("1", maxNumberBytes+d.IntN(2))), 1)
	case 6, 7:
		text = strings.ReplaceAll(text, `""`, d.one(`"AQI="`, `"`+strings.Repeat("QUFB", 20)+`"`))
	}
	return []byte(text)
}

// wantSame fails the test unless drawn values have the same results and errors with an outline as
// without. The zero outline stands for none, because it allows nothing.
func (d drawer) wantSame(t *testing.T, text string, with, without func(dst, value []byte) ([]byte, error)) {
	t.Helper()
	for range 40 {
		value := d.damaged()
		got, err := with([]byte("x"), value)
		want, wantErr := without([]byte("x"), value)
		if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Fatalf("with %s, %q gives %s and %v, want %s and %v", text, value, got, err, want, wantErr)
		}
	}
}

func TestAnOutlineChangesNoResultOfAnEncoder(t *testing.T) {
	for seed := range testrun.Seeds(t, 500) {
		d := drawer{rand.New(rand.NewPCG(seed, 1))}
		text := fmt.Sprintf("{'$schema':'%s','definitions':{'d':%s},%s}", d.one(drafts...), d.schema(2), d.keyword(3))
		parsed, err := Format.Parse(source(text))
		if err != nil {
			continue // as with a boolean schema in draft 4
		}
		m := must(parsed.At(nil))
		// Each value gets a new encoder, because one that has fitted a value fits all later ones.
		encodeWith := func(o *outline) func(dst, value []byte) ([]byte, error) {
			return func(dst, value []byte) ([]byte, error) {
				e := must(m.NewEncoder()).(*encoder)
				e.outline = o
				return e.Encode(dst, value)
			}
		}
		d.wantSame(t, text, encodeWith(m.(*message).outline()), encodeWith(&outline{}))
	}
}

func (d drawer) schemaWithDecimals(depth int) string {
	inner := func() string { return d.schemaWithDecimals(depth - 1) }
	switch kind := d.IntN(6); {
	case depth == 0 || kind == 0:
		return d.one("{}", "{'type':'number','title':'"+connectDecimal+"','"+connectParameters+"':{'scale':'2'}}")
	case kind == 1:
		return "{'oneOf':[" + inner() + "," + inner() + "]}"
	case kind == 2:
		return "{" + d.one("'items':", "'additionalProperties':") + inner() + "}"
	}
	return "{'properties':{" + d.some(3, func() string { return d.name() + ":" + inner() }) + "}}"
}

func TestAnOutlineChangesNoResultOfADecoder(t *testing.T) {
	reader := parse("{'properties':{'b':{'default':1}}}")
	for seed := range testrun.Seeds(t, 2000) {
		d := drawer{rand.New(rand.NewPCG(seed, 2))}
		text := d.schemaWithDecimals(d.IntN(4))
		options := []schema.DecodeOptions{{}, {}, {}, {Key: true}, {Reader: reader}, {Fields: []string{}}}[d.IntN(6)]
		m := parse(text)
		without := must(m.NewDecoder(options)).(*decoder)
		without.unchanged = &outline{}
		d.wantSame(t, text, must(m.NewDecoder(options)).Decode, without.Decode)
	}
}

func TestTreesEqualThoseOfTheLibrary(t *testing.T) {
	d := drawer{rand.New(rand.NewPCG(1, 0))}
	for range 300 {
		value := []byte(source(d.value(1)).Text)
		got, want := must(treeOf(value)), must(validator.UnmarshalJSON(bytes.NewReader(value)))
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s becomes %#v, want %#v", value, got, want)
		}
	}
}

// Seen alone, the items of the list may be anything. The anchor of the outer schema makes them strings.
func TestADynamicAnchorAppliesToTheSchemasWithin(t *testing.T) {
	e := must(parse(`{'$schema':'https://json-schema.org/draft/2020-12/schema','$ref':'list',
		'$defs':{'item':{'$dynamicAnchor':'item','type':'string'},
		'list':{'$id':'list','items':{'$dynamicRef':'#item'},'$defs':{'item':{'$dynamicAnchor':'item'}}}}}`).NewEncoder())
	must(e.Encode(nil, []byte(`["a"]`)))
	_, err := e.Encode(nil, []byte(`[1]`))
	wantError(t, err, "expected string, found number")
}

func TestAPlainSchemaNeedsNoTreeOfTheValue(t *testing.T) {
	e := must(parse(`{'type':'object','required':['id'],'additionalProperties':false,'properties':{'id':{'type':'integer'},
		'next':{'oneOf':[{'type':'null'},{'$ref':'#'}]},'tags':{'type':['array','null'],'items':{'type':'string'}}}}`).NewEncoder())
	value, out := []byte(`{"id":1,"tags":["a"],"next":{"id":2,"next":null}}`), make([]byte, 0, 100)
	if n := testing.AllocsPerRun(10, func() { must(e.Encode(out, value)) }); n > 0 {
		t.Errorf("a value takes %v allocations", n)
	}
}

func TestReferencesShareTheOutlineOfTheirProperties(t *testing.T) {
	m := parse(`{'type':'object','properties':{'a':{'$ref':'#'},'b':{'oneOf':[{'type':'null'},{'$ref':'#'}]}}}`)
	o := m.(*message).outline()
	if a, b := o.members.named[0], o.members.named[1]; a.members != o.members || b.members != o.members {
		t.Error("a reference has a copy of the properties")
	}
}
