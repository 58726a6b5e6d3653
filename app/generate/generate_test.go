package generate

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/app/trialschema"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

type order struct {
	ID, State  string
	Status, At int64
	Total      float64
}

var noon = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)

// orders generates the values of a source in front of a filter, and checks their types.
func orders(t *testing.T, filter string) []order {
	t.Helper()
	source := topology.SourceSpec{
		Format: "json", Time: verb.Arg{Items: []verb.Arg{{Name: "from", Text: "at"}, {Name: "unit", Text: "s"}}},
		Fields: []topology.NamedText{
			{Name: "id", Text: "string"}, {Name: "state", Text: "string"}, {Name: "status", Text: "int"},
			{Name: "at", Text: "int"}, {Name: "total", Text: "decimal"},
		},
	}
	operator := topology.OperatorSpec{Args: spectest.Filter(filter)}
	spec := &topology.Spec{Sources: []topology.SourceSpec{source}, Operators: []topology.OperatorSpec{operator}}
	s, err := New(spec, 0, nil, new(trialschema.Encoder))
	if err != nil {
		t.Fatal(err)
	}
	records, err := s.Next(100, noon, 1)
	if err != nil {
		t.Fatal(err)
	}
	all := make([]order, len(records))
	for i, r := range records {
		if err := json.Unmarshal(r.Value, &all[i]); err != nil {
			t.Fatalf("%s: %v", r.Value, err)
		}
	}
	return all
}

func TestSomeRecordsPassAFilterAndSomeDoNot(t *testing.T) {
	passed, ids := 0, map[string]bool{}
	for _, o := range orders(t, `value.status == 200 && state in ["paid", 'sent'] && total>1000`) {
		if o.Status == 200 && (o.State == "paid" || o.State == "sent") && o.Total > 1000 {
			passed++
		}
		if o.At != noon.Unix() || ids[o.ID] {
			t.Errorf("%+v: want the current time and a new ID", o)
		}
		ids[o.ID] = true
	}
	if passed < 25 || passed > 75 {
		t.Errorf("%d of 100 records pass", passed)
	}
}

func TestAStringThatSQLReadsAsAnInstantIsATime(t *testing.T) {
	for _, o := range orders(t, `sql("TO_TIMESTAMP_LTZ(state::STRING) IS NULL")`) {
		if _, err := time.Parse(time.RFC3339, o.State); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAStringBesideANumberIsANumber(t *testing.T) {
	for _, filter := range []string{`sql("state::STRING > 100")`, `sql("status::INT < state::STRING")`} {
		for _, o := range orders(t, filter) {
			if _, err := strconv.Atoi(o.State); err != nil {
				t.Fatalf("%s: %v", filter, err)
			}
		}
	}
}

func FuzzValuesKeepTheirTypes(f *testing.F) {
	f.Add(`status == "a" || state < -1.5 || status in [99999999999999999999, 0.5, ''] || total >= 1`)
	f.Fuzz(func(t *testing.T, filter string) { orders(t, filter) })
}
