package envelope

import (
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

func TestCopiedRowsEqualRebuiltRows(t *testing.T) {
	u, err := New(Debezium, Options{Declared: []string{"a"}, Decimals: map[string]int{"b": 2}})
	if err != nil {
		t.Fatal(err)
	}

	values := strings.Split(`0|0.00|-0.0|10.50|1e2|100|"1.5"|"AQ=="|null| 1|1 |[1, 2]|"é"|1,"\u0061":1e1|`+
		`"01.5"|"0.0"|"1."|".5"|"1.2.3"|"1234"|""|`+placeholderStrings[0], "|")
	copied := 0
	for _, c := range []*converter{nil, u.configured} {
		for i := range len(values) * len(values) {
			row := []byte(`{"a":` + values[i/len(values)] + `,"größe":{"a": 1e1},"b":` + values[i%len(values)] + "}")
			if _, err := u.values.read([]byte(`{"after":` + string(row) + "}")); err != nil {
				t.Fatal(err)
			}
			got, listed := u.values.row.copy(nil, u.values.members[afterMember], c)
			if listed == nil {
				continue
			}

			copied++
			if want, err := u.rebuildRow(nil, row, c); err != nil || string(got) != string(want) {
				t.Errorf("%s gives %s, want %s, %v", row, got, want, err)
			}
		}
	}
	if copied < 150 {
		t.Errorf("only %d rows are copied", copied)
	}
}

// The events share one buffer, as those of a decoder do.
func FuzzOneScanFindsTheColumnsOfBothRows(f *testing.F) {
	rows := []string{
		`{"id":1,"n":2}`, `{"n":3,"id":4}`, `{"id":5,"id":6}`, `{"\u0069d":7}`, `{ "id" : 8 }`, `{"n":{"id":9}}`, `{}`,
		`null`, `{"id":1,}`, `[{"id":1}]`, `{"id":1},"after":{"id":2},"before":{"id":3}`, `{"d":"1.50","id":[1, 2]}`,
	}
	for i := range len(rows) * len(rows) {
		f.Add(rows[i/len(rows)], rows[i%len(rows)])
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		u, err := New(Debezium, Options{Declared: []string{"d"}})
		if err != nil {
			t.Fatal(err)
		}
		var buffer []byte
		for _, pair := range [][2]string{{a, a}, {a, b}, {b, a}, {b, b}} {
			event := `{"op":"u","before":` + pair[0] + `,"after":` + pair[1] + "}"
			for _, text := range []string{event, `{"schema":null,"payload":` + event + "}"} {
				buffer = append(buffer[:0], text...)
				checkColumnsOfEvent(t, u, buffer)
			}
		}
	})
}

func checkColumnsOfEvent(t *testing.T, u *Unwrapper, event []byte) {
	row, what, _ := u.Value(nil, event)
	if what != Keep {
		return
	}
	if err := lazyjson.Fields(event, nil, nil); err != nil {
		t.Fatalf("%s is accepted, despite %v", event, err)
	}

	got, want := make([][]byte, 2), make([][]byte, 2)
	compare := func(err error, of []byte, names []string) {
		wantErr := lazyjson.Fields(of, names, want)
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%s in %s has %q, %v; want %q, %v", of, event, got, err, want, wantErr)
		}
	}
	for _, names := range [][]string{{"id", "n"}, {"id", "d"}} {
		compare(lazyjson.NewFinder(names).FieldsListed(row, u.Event().Columns(), got), row, names)
		if before := u.event.before; !isNull(before) {
			listed := u.values.oldRow.lister.Listed(before)
			compare(lazyjson.NewFinder(names).FieldsListed(before, listed, got), before, names)
		}
		if old, listed, ok := u.OldRow(nil); ok {
			compare(lazyjson.NewFinder(names).FieldsListed(old, listed, got), old, names)
		}
	}
}
