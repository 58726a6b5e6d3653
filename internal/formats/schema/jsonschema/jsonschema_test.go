package jsonschema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// source takes a schema, and then the names and texts of references in turn. ' stands for ".
func source(texts ...string) schema.Source {
	s := schema.Source{Text: strings.ReplaceAll(texts[0], "'", `"`)}
	for i := 1; i < len(texts); i += 2 {
		s.References = append(s.References, schema.Source{Name: texts[i], Text: source(texts[i+1]).Text})
	}
	return s
}

func parse(texts ...string) schema.Message {
	return must(must(Format.Parse(source(texts...))).Named(""))
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

// show spells a type. A question mark means nullable.
func show(t *schema.Type) (text string) {
	switch t.Kind {
	case schema.Record:
		var fields []string
		for _, f := range t.Fields {
			fields = append(fields, f.Name+":"+show(f.Type))
		}
		text = "{" + strings.Join(fields, " ") + "}"
	case schema.List:
		text = "[" + show(t.Element) + "]"
	case schema.Map:
		text = "<" + show(t.Element) + ">"
	case schema.Decimal:
		text = fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	default:
		text = map[schema.Kind]string{
			schema.Any: "any", schema.Bool: "bool", schema.Int: "int", schema.Float: "float", schema.String: "string",
		}[t.Kind]
	}
	if t.Nullable {
		text += "?"
	}
	return text
}

const events = `{'oneOf':[{'$ref':'#/definitions/paid'},{'$ref':'#/definitions/sent'}],'definitions':{
	'paid':{'title':'shop.Paid','type':'object','additionalProperties':false,'required':['kind','id','total'],
		'properties':{'kind':{'const':'paid'},'id':{'type':'integer'},'total':{'type':'number','multipleOf':0.01}}},
	'sent':{'title':'shop.Sent','type':'object','additionalProperties':false,'required':['kind','id'],
		'properties':{'kind':{'const':'sent'},'id':{'type':'string'},'by':{'type':'string'}}}}}`

func TestType(t *testing.T) {
	for text, want := range map[string]string{
		`{'properties':{'z':{'type':'boolean'},'a/ b~':{'properties':{'y':{},'x':{'type':['integer','null']}}}},` +
			`'required':['z']}`: "{z:bool a/ b~:{y:any? x:int?}?}",

		`{'oneOf':[{'type':'null'},{'properties':{'a':{}}}]}`: "{a:any?}?",

		`{'type':'number'}`:                          "any",
		`{'type':'number','multipleOf':0.005}`:       "decimal(0,3)",
		`{'type':'number','connect.type':'float64'}`: "float",
		`{'oneOf':[{'type':'null'},{'type':'number','title':'org.apache.kafka.connect.data.Decimal',
			'connect.parameters':{'scale':'2','connect.decimal.precision':'9'}}]}`: "decimal(9,2)?",
		`{'type':'integer','maximum':18446744073709551615}`:           "decimal(0,0)",
		`{'type':'string','format':'date-time'}`:                      "string",
		`{'enum':['a',null]}`:                                         "string?",
		`{'type':['string','integer']}`:                               "any?",
		`{'type':'array','items':[{'type':'string'}]}`:                "[any?]",
		`{'type':'object','additionalProperties':{'type':'integer'}}`: "<int>",
		`{'type':'object','properties':{'next':{'$ref':'#'}}}`:        "{next:{next:any?}?}",
		`{'allOf':[{'properties':{'a':{'type':'number'}}},{'properties':{'a':{'type':'integer'}},` +
			`'required':['a']}]}`: "{a:int}",
		`{'$schema':'https://json-schema.org/draft/2020-12/schema','type':'array',` +
			`'items':{'type':'string'}}`: "[string]",
		`{'$ref':'#'}`: "any?",
		`true`:         "any?",
		events:         "{kind:string id:any total:decimal(0,2)? by:string?}",
	} {
		if got := show(parse(text).Type()); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestSchemasThatDoubleAtEachLevelAreBounded(t *testing.T) {
	for _, level := range []string{
		`{'type':'object','properties':{'a':@,'b':@}}`, `{'anyOf':[@,@]}`, `{'allOf':[{'anyOf':[{},{}]},@]}`,
	} {
		text := `{'$ref':'#/definitions/0','definitions':{`
		for i := range 60 {
			text += fmt.Sprintf("'%d':%s,", i, strings.ReplaceAll(level, "@", fmt.Sprintf(`{'$ref':'#/definitions/%d'}`, i+1)))
		}
		m := parse(text + `'60':{}}}`)
		if n := strings.Count(show(m.Type()), ":"); n > maxSteps || m.Conflicts(m) != nil {
			t.Errorf("%s: %d fields, conflicts %q", level, n, m.Conflicts(m))
		}
	}
}

func TestReferences(t *testing.T) {
	const integer, text = `{'type':'integer'}`, `{'type':'string'}`
	for _, texts := range [][]string{
		{`{'$ref':'a b.json'}`, "a b.json", integer, "b.json", text},
		{
			`{'$ref':'https://example.com/a.json#/definitions/x'}`, "https://example.com/a.json",
			`{'definitions':{'x':` + integer + `}}`,
		},
		{`{'$id':'https://example.com/s/root.json','allOf':[{'$ref':'../a.json'}]}`, "a.json", text, "../a.json", integer},
		{`{'$ref':'sub/a.json'}`, "b.json", integer, "sub/a.json", `{'$ref':'b.json'}`},
		{`{'$ref':'urn:shop:id'}`, "id", `{'$id':'urn:shop:id','type':'integer'}`},
	} {
		if got := show(parse(texts...).Type()); got != "int" {
			t.Errorf("%s is %s", texts[0], got)
		}
	}
	own := source(`{'$ref':'own.json#/definitions/x','definitions':{'x':` + integer + `}}`)
	own.Name = "own.json"
	if got := show(must(must(Format.Parse(own)).Named("")).Type()); got != "int" {
		t.Errorf("a reference to the schema's own name is %s", got)
	}
	_, err := Format.Parse(source(`{'$ref':'a.json'}`, "a.json", text, "../a.json", integer))
	wantError(t, err, "a.json matches several references")
	_, err = Format.Parse(source(`{'$ref':'a.json'}`, "a.json", "{"))
	wantError(t, err, "reference a.json: not JSON")
}

func TestNothingIsLoaded(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("a schema was fetched")
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{server.URL + "/a.json", "file://" + file} {
		for _, keyword := range []string{"$ref", "$schema"} {
			_, err := Format.Parse(source(fmt.Sprintf("{%q:%q}", keyword, address)))
			wantError(t, err, address+" is not among the references")
		}
	}
}

func TestBadSchemas(t *testing.T) {
	for text, want := range map[string]string{
		``:                         "not JSON",
		`{'type':'text'}`:          "at '/type'",
		`{'$ref':'#/nope'}`:        "#/nope",
		`{'minimum':1e9999999999}`: "an exponent of more than 3 digits",
		strings.Repeat("[", 10000): "levels",
		`{'enum':[` + strings.Repeat("{},", maxObjects) + `1]}`: "20000 objects",
	} {
		_, err := Format.Parse(source(text))
		wantError(t, err, want)
	}
}

func TestNames(t *testing.T) {
	s := must(Format.Parse(source(events)))
	if m := must(s.Named("Sent")); m.Name() != "shop.Sent" || show(m.Type()) != "{kind:string id:string by:string?}" {
		t.Error(m.Name(), show(m.Type()))
	}
	_, err := s.Named("Lost")
	wantError(t, err, "it has shop.Paid, shop.Sent")
	if got := parse(`{'title':'Outer','$ref':'#/definitions/a','definitions':{'a':{'title':'Inner'}}}`).
		Name(); got != "Outer" {
		t.Error(got)
	}
}

func TestDecode(t *testing.T) {
	writer := parse(`{'properties':{'a':{'type':'string'},'old':{'default':1}}}`)
	reader := parse(`{'properties':{'old':{'default':1},'new':{'default':[ 1.10 ]}}}`)
	deep := strings.Repeat("[", schema.MaxDepth) + strings.Repeat("]", schema.MaxDepth)
	for _, c := range []struct {
		options       schema.DecodeOptions
		payload, want string
	}{
		{
			schema.DecodeOptions{}, "\ufeff { \"a\" : 12345678901234567890.10,\n\"b\": \"x \\\" \\\\\" } ",
			`{"a":12345678901234567890.10,"b":"x \" \\"}`,
		},
		{schema.DecodeOptions{Reader: reader}, `{ }`, `{"new":[1.10]}`},
		{schema.DecodeOptions{Reader: reader}, `{"a":{}}`, `{"a":{},"new":[1.10]}`},
		{schema.DecodeOptions{Reader: reader}, `{"new":null}`, `{"new":null}`},
		{schema.DecodeOptions{Reader: reader}, `[ 1 ]`, `[1]`},
		{
			schema.DecodeOptions{Reader: reader, Fields: []string{"b", "c", "new", "b"}}, `{"a":1,"b":[ 2, " " ]}`,
			`{"b":[2," "],"new":[1.10]}`,
		},
		{schema.DecodeOptions{Fields: []string{}}, `{"a":1}`, `{}`},
		{schema.DecodeOptions{}, deep, deep},
		{schema.DecodeOptions{}, "[" + deep + "]", errTooDeep.Error()},
		{schema.DecodeOptions{}, strings.Repeat("[", 10000), "not JSON: expected at most 200 levels of nesting at byte 200"},
		{schema.DecodeOptions{}, ``, "not JSON: expected a value at byte 0"},
	} {
		out, err := must(writer.NewDecoder(c.options)).Decode([]byte("x"), []byte(c.payload))
		got := string(out[1:])
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%.50s\n got %s\nwant %s", c.payload, got, c.want)
		}
	}
}

func TestEncodeValidatesExactlyAndShowsNoValue(t *testing.T) {
	e := must(parse(`{'type':'object','additionalProperties':false,'properties':{
		'total':{'multipleOf':0.01},'n':{'maximum':9007199254740992},'at':{'format':'date-time'},'code':{'pattern':'^\\u0041'},
		'items':{'items':{'oneOf':[{'type':'null'},{'type':'object','required':['sku'],'properties':{'sku':{'enum':['a']}}}]}},
		'names':{'propertyNames':{'maxLength':1}},'event':{'$ref':'events'}}}`, "events", events).NewEncoder())
	if got := must(e.Encode([]byte("x"),
		[]byte(`{"total": 19.990,"code":"A"}`))); string(got) != `x{"total":19.990,"code":"A"}` {
		t.Errorf("%s", got)
	}
	for value, want := range map[string]string{
		`{"total":19.9900000000000000001}`:          "field total: the value violates the schema's multipleOf",
		`{"n":9007199254740993}`:                    "field n: the value violates the schema's maximum",
		`{"n":1e9999999999}`:                        errNumber.Error(),
		`{"at":"secret"}`:                           "field at: the value does not have the format date-time",
		`{"code":"secret"}`:                         "field code: the value violates the schema's pattern",
		`{"items":[null,{"sku":"secret"}]}`:         "field items[1].sku: the value violates the schema's enum",
		`{"items":[{}]}`:                            "field items[0].sku: the required field is missing",
		`{"items":[1]}`:                             "field items[0]: expected object, found number",
		`{"names":{"secret":1}}`:                    "field names: the value violates the schema's propertyNames",
		`{"event":{"kind":"sent","id":"1","by":2}}`: "field event.by: expected string, found number",
		`{"event":{"kind":"paid","id":1}}`:          "field event.total: the required field is missing",
		`{"z":1,"y":1}`:                             "field y: " + noSuchField,
		`"secret"`:                                  "expected object, found string",
	} {
		if _, err := e.Encode(nil, []byte(value)); err == nil || err.Error() != want {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestAStringWithANumberBeyondTheLimitsIsRefused(t *testing.T) {
	view := schema.View{Columns: record("n", schema.String)}
	e := must(parse("{'properties':{'n':{'type':'number'}}}").(schema.Adaptable).As(view).NewEncoder())
	// The payload follows a prefix, as that of the Schema Registry.
	prefix := []byte{0, 0, 0, 0, 1}
	for _, number := range []string{"1e1000", strings.Repeat("1", maxNumberBytes+1)} {
		out, err := e.Encode(prefix, []byte(`{"n":"`+number+`"}`))
		wantError(t, err, "field n: "+errNumber.Error())
		if !bytes.Equal(out, prefix) {
			t.Errorf("got %q, want only the prefix", out)
		}
	}
}

func TestAPatternWithLookaheadStopsOnlyTheEncoder(t *testing.T) {
	m := parse(`{'type':'string','pattern':'^(?!x)'}`)
	if got := must(must(m.NewDecoder(schema.DecodeOptions{})).Decode(nil, []byte(`"a"`))); string(got) != `"a"` {
		t.Errorf("%s", got)
	}
	_, err := m.NewEncoder()
	wantError(t, err, `the pattern "^(?!x)"`)
}

func TestConflicts(t *testing.T) {
	closed := func(properties, required string) string {
		return `{'type':'object','additionalProperties':false,'properties':{` + properties +
			`},'required':[` + required + `]}`
	}
	const a, b = `'a':{'type':'integer'}`, `'b':{'type':'string'}`
	for _, c := range [][3]string{
		{events, events, ""},
		{closed(a, "'a'"), closed(`'a':{'type':['number','null']},`+b, ""), ""},
		{closed("", ""), closed(`'a':{'default':1}`, "'a'"), ""},
		{`{'enum':['a','b']}`, `{'oneOf':[{'const':'a'},{'const':'b'}]}`, ""},
		{closed(`'a':{'$ref':'#'}`, ""), closed(`'a':{'$ref':'#'},`+b, ""), ""},
		{closed(a, ""), closed(a, "'a'"), "a: the field is required, but the writer may leave it out"},
		{closed(a+","+b, ""), closed(a, ""), "b: the writer has the field, but the reader allows no additional properties"},
		{closed(`'a':{'type':'array','items':{'type':'number'}}`, ""), closed(`'a':{'items':{'type':'integer'}}`, ""),
			"a[]: the writer has number, but the reader has integer"},
		{`{'type':'object'}`, closed("", ""), "the value: the writer allows additional properties, but the reader does not"},
		{`{'type':'object'}`, `{'properties':{` + a + `}}`,
			"a: the field is new, and the writer may have used its name because it allows additional properties"},
		{`{'enum':['a','b']}`, `{'enum':['a']}`, `the value: the reader's enum lacks "b"`},
		{
			`{'multipleOf':0.001}`, `{'multipleOf':0.01}`,
			"the value: the writer may have more than the reader's 2 digits after the point",
		},
	} {
		if got := strings.Join(parse(c[1]).Conflicts(parse(c[0])), "\n"); got != c[2] {
			t.Errorf("%s read as %s: %s", c[0], c[1], got)
		}
	}
}

// record takes names and types in turn. A kind stands for its type.
func record(fields ...any) *schema.Type {
	t := &schema.Type{Kind: schema.Record}
	for i := 0; i < len(fields); i += 2 {
		field, ok := fields[i+1].(*schema.Type)
		if !ok {
			field = &schema.Type{Kind: fields[i+1].(schema.Kind)}
		}
		t.Fields = append(t.Fields, schema.Field{Name: fields[i].(string), Type: field})
	}
	return t
}

func TestRefuses(t *testing.T) {
	s := must(Format.Parse(source(events)))
	got := must(s.Named("Paid")).
		Refuses(record("id", schema.Float, "total", &schema.Type{Kind: schema.Decimal, Scale: 3}, "x", schema.Any))
	want := `x: ` + noSuchField + `
id: the stream has number, but the schema has integer
total: the stream has a decimal of scale 3, but the schema has one of scale 2
kind: the schema requires the field, but the stream lacks it`
	if strings.Join(got, "\n") != want {
		t.Error(strings.Join(got, "\n"))
	}
	if m := must(s.Named("")); m.Refuses(m.Type()) != nil || len(m.Refuses(record("x", schema.Int))) != 1 {
		t.Error(m.Refuses(m.Type()), m.Refuses(record("x", schema.Int)))
	}
}

func TestDerivedSchemasStayBackwardCompatible(t *testing.T) {
	money := &schema.Type{Kind: schema.Decimal, Precision: 12, Scale: 2}
	items := func(t *schema.Type) *schema.Type { return &schema.Type{Kind: schema.List, Element: t} }
	var earlier schema.Message
	for _, step := range []struct {
		typ         *schema.Type
		want, value string
	}{
		{record("id", schema.Int, "total", money, "at", schema.Timestamp,
			"note", &schema.Type{Kind: schema.String, Nullable: true},
			"items", items(record("f", schema.Float)), "rest", schema.Any),
			"{id:int total:decimal(12,2) at:string note:string? items:[{f:float}] rest:any?}",
			`{"id":1,"total":19.99,"at":"2026-01-31T13:45:00.000Z","note":null,"items":[{"f":1}]}`},
		{record("id", schema.Int, "note", schema.String,
			"items", items(record("f", schema.Float, "sku", schema.String)), "new", schema.Bool),
			"{id:int note:string? items:[{f:float sku:string?}] new:bool? total:decimal(12,2)? at:string? rest:any?}",
			`{"id":1,"note":"","items":[{"f":1,"sku":""}],"new":true}`},
	} {
		text := must(Format.Derive("weir.shop.Orders", step.typ, earlier))
		m := parse(text)
		if show(m.Type()) != step.want || m.Name() != "weir.shop.Orders" || m.Refuses(step.typ) != nil ||
			earlier != nil && m.Conflicts(earlier) != nil {
			t.Errorf("%s\n%s", show(m.Type()), text)
		}
		if _, err := must(m.NewEncoder()).Encode(nil, []byte(step.value)); err != nil {
			t.Error(err)
		}
		if again := must(Format.Derive(m.Name(), step.typ, m)); again != text {
			t.Errorf("the same type gives a new version: %s", again)
		}
		earlier = m
	}
}

// FuzzDecode compares the decoder with encoding/json.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(` {"a": [1e3, "\\\" "], "b" : {"a": null}} `))
	m := parse("{}")
	whole, projecting :=
		must(m.NewDecoder(schema.DecodeOptions{})), must(m.NewDecoder(schema.DecodeOptions{Fields: []string{"a"}}))
	f.Fuzz(func(t *testing.T, payload []byte) {
		got, err := whole.Decode(nil, payload)
		if err != nil {
			return
		}
		var want bytes.Buffer
		if err := json.Compact(&want, bytes.TrimPrefix(payload, []byte("\ufeff"))); err != nil ||
			!bytes.Equal(got, want.Bytes()) {
			t.Fatalf("got %s, want %s, %v", got, &want, err)
		}
		if part := must(projecting.Decode(nil, payload)); !json.Valid(part) ||
			!bytes.Equal(member(part, "a"), member(got, "a")) {
			t.Fatalf("projected %s", part)
		}
	})
}

// FuzzParse checks that every schema that parses can be used.
func FuzzParse(f *testing.F) {
	f.Add(source(events).Text, `{"kind":"paid","id":1,"total":1.5}`)
	f.Add(`{"items":{"enum":[1.5,[{}]],"minimum":1},"contains":{"not":{}},"patternProperties":{"a":false}}`,
		`[1.5,{"a":2}]`)
	f.Fuzz(func(t *testing.T, text, value string) {
		s, err := Format.Parse(schema.Source{Text: text})
		if err != nil {
			return
		}
		m := must(s.Named(""))
		if reasons := m.Conflicts(m); reasons != nil {
			t.Fatal(reasons)
		}
		if e, err := m.NewEncoder(); err == nil {
			if out, err := e.Encode(nil, []byte(value)); err == nil && !json.Valid(out) {
				t.Fatalf("encoded %s", out)
			}
		}
	})
}
