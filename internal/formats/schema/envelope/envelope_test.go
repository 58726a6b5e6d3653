package envelope

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema"
)

const (
	decimalSchema = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"2"}`
	dateSchema    = `"type":"int32","name":"org.apache.kafka.connect.data.Date"`
	rowSchema     = `"type":"struct","optional":true,"fields":[{"type":"int64","field":"id"},{` + decimalSchema +
		`,"field":"amount"},` +
		`{"type":"string","field":"note"},{"type":"int64","name":"io.debezium.time.MicroTimestamp","field":"at"}]`
	eventSchema = `"type":"struct","fields":[{` + rowSchema + `,"field":"before"},{` + rowSchema + `,"field":"after"},` +
		`{"type":"string","field":"op"}],"name":"shop.public.orders.Envelope"`
	rawRow       = `{"id":1,"amount":"BOI=","note":"1234","at":1500000}`
	convertedRow = `{"id":1,"amount":12.50,"note":"1234","at":"1970-01-01T00:00:01.500000Z"}`
)

func wrap(schema, payload string) string {
	return `{"schema":{` + schema + `},"payload":` + payload + `}`
}

func event(op, after string) string {
	return fmt.Sprintf(`{"before":null,"after":%s,"source":{"schema":"public"},"op":%q,"ts_ms":1}`, after, op)
}

func mustNew(t testing.TB, kind string, o Options) *Unwrapper {
	t.Helper()
	u, err := New(kind, o)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// outcome returns the row, the name of another action, or the error.
func outcome(u *Unwrapper, value string) string {
	out, what, err := u.Value([]byte("x,"), []byte(value))
	if err != nil {
		return "error: " + err.Error() + string(out[2:])
	}
	return [...]string{Tombstone: "tombstone", Skip: "skip"}[what] + string(out[2:])
}

// check unwraps each value twice, because the second time uses the cached schema. An error need
// only begin with the wanted text.
func check(t *testing.T, u *Unwrapper, cases [][2]string) {
	t.Helper()
	for _, c := range cases {
		for range 2 {
			if got := outcome(u, c[0]); got != c[1] && !(strings.HasPrefix(c[1], "error") && strings.HasPrefix(got, c[1])) {
				t.Errorf("%s\ngot  %s\nwant %s", c[0], got, c[1])
			}
		}
	}
}

var connectCases = [][2]string{
	{wrap(rowSchema, rawRow), convertedRow},
	{wrap(rowSchema, rawRow) + "}", "error: not JSON"},
	{wrap(rowSchema, rawRow+`,"payload":null`), "tombstone"},
	{wrap(rowSchema, `{"amount":null,"extra":[1]}`), `{"amount":null,"extra":[1]}`},
	{wrap(rowSchema, `{"amount":"1234"}`), `{"amount":-26588.24}`},
	{wrap(rowSchema, `{"amount":1E+3}`), `{"amount":1000.00}`},
	{wrap(rowSchema, `{"amount":"12.50"}`), "error: field amount: expected a decimal in base64"},
	{wrap(rowSchema, `{"at":1.5}`), "error: field at: expected a whole number"},
	{wrap(rowSchema, `7`), "error: 7 does not fit the schema"},
	{` { "payload" : "/w==", "schema" : {` + decimalSchema + `} } `, `-0.01`},
	{wrap(`"type":"array","items":{`+dateSchema+`}`, `[0,null]`), `["1970-01-01",null]`},
	{wrap(`"type":"map","keys":{"type":"string"},"values":{`+decimalSchema+`}`, `{"a\"":"AQ=="}`), `{"a\"":0.01}`},
	{wrap(`"type":"map","keys":{`+dateSchema+`},"values":{`+decimalSchema+`}`, `[[1,"AQ=="]]`), `[["1970-01-02",0.01]]`},
	{wrap(`"type":"struct","name":"io.debezium.data.VariableScaleDecimal"`, `{"scale":3,"value":"BOI="}`), `1.250`},
	{wrap(`"type":"int32","name":"org.apache.kafka.connect.data.Time"`, `1000`), `"00:00:01.000"`},
	{wrap(`"type":"struct","fields":[{"field":"a","type":"bytes","name":"org.apache.kafka.connect.data.Decimal"}]`, `{}`),
		"error: invalid schema in the Connect envelope: field a: a decimal needs"},
	{wrap(`"type":"struct","fields":[null]`, `{}`), "error: invalid schema in the Connect envelope"},
	{`{"schema":null,"payload":{"a":1}}`, `{"a":1}`},
	{`{"schema":null,"payload":null}`, "tombstone"},
	{rawRow, "error: the value is not an object of schema and payload"},
	{"", "error: not JSON"},
}

func TestConnect(t *testing.T) { check(t, mustNew(t, Connect, Options{}), connectCases) }

var debeziumCases = [][2]string{
	{wrap(eventSchema, event("r", rawRow)), convertedRow},
	{wrap(eventSchema, event("d", "null")), "tombstone"},
	{wrap(eventSchema, "null"), "tombstone"},
	{event("c", convertedRow), convertedRow},
	{event("u", `{}`), `{}`},
	{event("d", "null"), "tombstone"},
	{`{"op":"m","ts_ms":1,"message":{"prefix":"p","content":"YQ=="}}`, "skip"},
	{wrap(`"type":"struct","name":"io.debezium.connector.common.Heartbeat"`, `{"ts_ms":1}`), "skip"},
	{event("t", "null"), "error: the database table was truncated"},
	{event("x", "{}"), `error: op is "x", so the value is not a Debezium change event`},
	{event("u", "null"), "error: the field after of the change event is not a row"},
	{event("c", `"{\"_id\":1}"`), "error: the field after of the change event is not a row"},
	{`{"id":1,"ts_ms":1}`, "error: the value is not a Debezium change event"},
	{`{}`, "error: the value is not a Debezium change event"},
	{`[]`, "error: the value is not a Debezium change event"},
}

func TestDebezium(t *testing.T) { check(t, mustNew(t, Debezium, Options{}), debeziumCases) }

var decimalOptions = Options{
	Decimals: map[string]int{"amount": 2, "lines.price": 1}, Declared: []string{"amount", "rate"},
}

func TestDecimalsWithoutSchema(t *testing.T) {
	cases := [][2]string{
		{`{"amount":"BOI=","note":"BOI="}`, `{"amount":12.50,"note":"BOI="}`},
		{`{"amount":"1234"}`, `{"amount":-26588.24}`},
		{`{"amount":12.5,"rate":null}`, `{"amount":12.50,"rate":null}`},
		{`{"amount":"12.50"}`, "error: field amount: expected a decimal in base64"},
		{`{"amount":""}`, "error: field amount: expected a decimal in base64"},
		{`{"lines":[{"price":"AQ=="}]}`, `{"lines":[{"price":0.1}]}`},
		{`{"lines":[{"price":true}]}`, "error: field lines.price: expected a decimal"},
		{`{"rate":{"scale":4,"value":"BOI="}}`, `{"rate":0.1250}`},
		{`{"rate":{"value":"BOI="}}`, "error: field rate: the scale of the decimal"},
		{`{"rate":"0.125"}`, `{"rate":0.125}`},
		{`{"rate":"1234"}`, `{"rate":1234}`},
		{`{"rate":"BOI="}`, `error: field rate: "BOI=" may be a decimal in base64`},
	}
	for i := range cases {
		cases[i][0] = event("c", cases[i][0])
	}
	check(t, mustNew(t, Debezium, decimalOptions), cases)
	// The schema of a record counts before the options.
	check(t, mustNew(t, Debezium, Options{Decimals: map[string]int{"amount": 5, "note": 1}}), debeziumCases[:1])
	if _, err := New(Debezium, Options{Decimals: map[string]int{"a": 101}}); err == nil {
		t.Error("a scale of 101 was accepted")
	}
}

func TestPlaceholders(t *testing.T) {
	perByte := func(format string) string {
		var elements []string
		for _, b := range []byte(placeholder) {
			elements = append(elements, fmt.Sprintf(format, b))
		}
		return "[" + strings.Join(elements, ",") + "]"
	}
	all, projected := mustNew(t, Debezium, Options{}),
		mustNew(t, Debezium, Options{Unused: func(column string) bool { return column == "body" }})
	for _, value := range []string{
		`"__debezium_unavailable_value"`, `["__debezium_unavailable_value"]`, `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`,
		`{"__debezium_unavailable_value":"__debezium_unavailable_value"}`, `["` + placeholderUUID + `"]`,
		`"{\"__debezium_unavailable_value\":\"__debezium_unavailable_value\"}"`,
		perByte("%d"), perByte("%d.00"), perByte(`"1970-01-01T00:00:00.%06dZ"`),
	} {
		update := event("u", `{"id":1,"body":`+value+`}`)
		check(t, all, [][2]string{{update, "error: field body: the value is the placeholder"}})
		check(t, projected, [][2]string{{update, `{"id":1,"body":` + value + `}`}})
	}
	for _, value := range []string{
		`"what is __debezium_unavailable_value?"`, "[" + strings.Repeat("95,", len(placeholder)-1) + "95]",
	} {
		row := `{"body":` + value + `}`
		check(t, all, [][2]string{{event("u", row), row}})
	}
}

func TestKeys(t *testing.T) {
	u := mustNew(t, Debezium, Options{Decimals: map[string]int{"amount": 2}})
	for key, want := range map[string]string{
		wrap(rowSchema, `{"id":1,"amount":"AQ=="}`): `{"id":1,"amount":0.01}`,
		`{"id":1,"amount":"AQ=="}`:                  `{"id":1,"amount":0.01}`,
		wrap(`"type":"string"`, `"a"`):              `"a"`,
		`{"schema":"public","payload":1}`:           `{"schema":"public","payload":1}`,
		`Struct{id=1}`:                              `Struct{id=1}`,
		`17`:                                        `17`,
	} {
		if got, err := u.Key(nil, []byte(key)); string(got) != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", key, got, err, want)
		}
	}
}

func TestType(t *testing.T) {
	row := schema.Type{Kind: schema.Record, Fields: []schema.Field{{Name: "id", Type: &schema.Type{Kind: schema.Int}}}}
	after := row
	after.Nullable = true
	events := &schema.Type{Kind: schema.Record, Fields: []schema.Field{
		{Name: "after", Type: &after}, {Name: "op", Type: &schema.Type{Kind: schema.String}},
	}}
	if got, err := Type(Debezium, events); err != nil || !reflect.DeepEqual(*got, row) || !after.Nullable {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, kind := range Kinds() {
		if _, err := Type(kind, &row); err == nil {
			t.Errorf("%s: a row was accepted as an envelope", kind)
		}
	}
}

func TestSchemaCacheIsBounded(t *testing.T) {
	u := mustNew(t, Connect, Options{})
	for i := range 50 {
		check(t, u, [][2]string{{wrap(fmt.Sprintf(`%s,"doc":"%0100000d"`, dateSchema, i), "0"), `"1970-01-01"`}})
	}
	if n := len(u.values.cache); n == 0 || n*100000 > maxCachedBytes {
		t.Errorf("%d schemas are cached", n)
	}
}

func TestNoAllocations(t *testing.T) {
	u, buf := mustNew(t, Debezium, decimalOptions), make([]byte, 0, 256)
	key := []byte(wrap(rowSchema, rawRow))
	for _, text := range []string{wrap(eventSchema, event("u", rawRow)), event("u", rawRow)} {
		value := []byte(text)
		if n := testing.AllocsPerRun(10, func() { _, _, _ = u.Value(buf, value); _, _ = u.Key(buf, key) }); n != 0 {
			t.Errorf("%s: %v allocations", value, n)
		}
	}
}

func FuzzUnwrap(f *testing.F) {
	for _, c := range append(connectCases, debeziumCases...) {
		f.Add(c[0], wrap(rowSchema, rawRow))
	}
	f.Fuzz(func(t *testing.T, value, earlier string) {
		for _, kind := range Kinds() {
			u := mustNew(t, kind, decimalOptions)
			first := outcome(u, value)
			if again, _, after := outcome(u, value), outcome(u, earlier), outcome(u, value); first != again || first != after {
				t.Fatalf("the cache changes the outcome: %s, then %s and %s", first, again, after)
			}
			if out, what, _ := u.Value(nil, []byte(value)); what == Keep && lazyjson.Fields(out, nil, nil) != nil {
				t.Fatalf("invalid JSON: %s", out)
			}
			if key, err := u.Key(nil, []byte(value)); err == nil && string(key) != value && !json.Valid(key) {
				t.Fatalf("invalid key: %s", key)
			}
		}
	})
}
