package schemas

import (
	"fmt"
	"log/slog"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

const amountsPipeline = `
sources: {in: {topic: in, format: json, fields: {a: "decimal(4,2)", n: int, f: float}}}
operators:
  s: {from: in, set: {b: a * 1.5}}
  m: {from: s, map: {a: a, b: b, n: n, f: f}}
  o: {from: m, key: '1', aggregate: {x: '%s'}}
sinks: {out: {from: o, topic: out, format: %s}}`

func TestAnAvroSinkDerivesThePrecisionOfComputedDecimals(t *testing.T) {
	for field, want := range map[string]struct {
		precision, scale int
		value            string
	}{
		"sum(a)":                     {23, 2, "199.98"},
		"max(b)":                     {6, 3, "149.985"},
		"min(a + a)":                 {5, 2, "199.98"},
		"sum(a * n)":                 {42, 2, "599.94"},
		"avg(a)":                     {40, 38, "99.99"},
		"round(avg(a), 1)":           {4, 1, "100"},
		"round(sum(a) / count(), 2)": {24, 2, "99.99"},
		"max(a) ?? 0.125":            {5, 3, "99.99"},
	} {
		r, in := newRig(t), []byte(`{"a":99.99,"n":3}`)
		out := r.start(fmt.Sprintf(amountsPipeline, field, "avro"), offline.Options{}).run(values(in, in)...).
			Output("out")[1].Value
		if got := r.schemaOf(out); !strings.Contains(got,
			fmt.Sprintf(`"precision":%d,"scale":%d`, want.precision, want.scale)) {
			t.Errorf("%s: the schema is %s, want %v", field, got, want)
		}
		if got := r.readAvro(out).(fields)["x"].(*big.Rat); got.Cmp(amount(want.value)) != 0 {
			t.Errorf("%s is %v, want %s", field, got, want.value)
		}
	}
}

func TestADerivedPrecisionIsNeverAGuess(t *testing.T) {
	r := newRig(t)
	_, err := r.load(fmt.Sprintf(amountsPipeline, "sum(a * f)", "avro"))
	wantError(t, err, "needs a precision")
	r.graph(fmt.Sprintf(amountsPipeline, "sum(a)", "avro"))
	_, err = r.load(fmt.Sprintf(amountsPipeline, "sum(b)", "avro"))
	wantError(t, err, "decimal(23,2) cannot be read")
}

func TestOnlyAvroTakesADerivedPrecision(t *testing.T) {
	r := newRig(t)
	out := r.start(fmt.Sprintf(amountsPipeline, "sum(a)", "json_schema"), offline.Options{}).
		run(values([]byte(`{"a":1}`))...).Output("out")
	if got := r.schemaOf(out[0].Value); strings.Contains(got, "precision") {
		t.Errorf("the schema is %s", got)
	}
}

func TestTheTimestampsOfASchemaAreComparedAsTimes(t *testing.T) {
	r := newRig(t)
	in := r.avro("in-value", orderSchema(""))
	at := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	r.start(`
sources: {in: {topic: in, format: avro}}
operators:
  m: {from: in, map: {id: id, t: at}}
  f: {from: m, filter: 't >= "2026-01-31T13:00:00+01:00"'}
  o: {from: f, map: {id: id}}
sinks: {out: {from: o, topic: out}}`, offline.Options{}).
		run(values(in(order(1, "1", at.Add(-time.Microsecond))), in(order(2, "1", at)),
			in(order(3, "1", at.AddDate(9000, 0, 0))))...).
		want("out", `{"id":2}`, `{"id":3}`)
}

// Release 049076b runs these conditions on the texts. A table must retract each row as that release added it.
func TestComparisonsOfEarlierReleasesKeepTheirResults(t *testing.T) {
	const pipeline = "sources: {in: {topic: in, format: avro%s}}\n" +
		"operators: {o: {from: in, map: {is: '%s'}}}\nsinks: {out: {from: o, topic: out}}"
	for _, c := range []struct {
		fields, condition string
		want, warns       bool
	}{
		{"", `at in ["2026-01-31T13:00:00+01:00"]`, false, true},
		{"", `(at ?? at) >= "2026-01-31T13:00:00+01:00"`, false, true},
		{"", `at == "2026-01-31T12:00:00.000000Z" && at != nil && at <= value.at`, true, false},
		{", fields: {at: timestamp(6)}", `at in ["2026-01-31T13:00:00+01:00"]`, true, false},
	} {
		r, text := newRig(t), fmt.Sprintf(pipeline, c.fields, c.condition)
		in := r.avro("in-value", orderSchema(""))
		r.start(text, offline.Options{}).run(values(in(order(1, "1", time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC))))...).
			want("out", fmt.Sprintf(`{"is":%v}`, c.want))
		parsed, err := r.parse(text)
		must(t, err)
		t.Cleanup(parsed.CloseSchemas)
		must(t, parsed.LoadSchemas(t.Context(), slog.New(slog.DiscardHandler)))
		if warnings := fmt.Sprint(parsed.Warnings); strings.Contains(warnings, "as text") != c.warns {
			t.Errorf("%s: the warnings are %q", c.condition, warnings)
		}
	}
}
