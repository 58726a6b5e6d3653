package sqleval

import "testing"

func TestAKeyOfOneColumnMayBeBare(t *testing.T) {
	const one, two, refused = "ROW<id BIGINT>", "ROW<id BIGINT, n BIGINT>", ""
	for _, c := range []struct{ rowType, key, want string }{
		{one, `{"id": 7}`, `{"id":7}`}, {one, `7`, `{"id":7}`}, {one, ` "7" `, `{"id":7}`},
		{one, `{"other":7}`, refused}, {one, `[7]`, refused}, {one, `null`, refused}, {one, `7x`, refused},
		{one, ``, refused}, {two, `7`, refused}, {"ROW<id STRING>", `[7]`, refused},
		{"ROW<id ARRAY<INT>>", `[7]`, refused},
	} {
		reader, err := NewKeyReader(c.rowType)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := reader.Read([]byte(c.key)); string(got.Text()) != c.want || (err != nil) != (c.want == refused) {
			t.Errorf("%s as %s: got %s and %v, want %q", c.key, c.rowType, got.Text(), err, c.want)
		}
	}
}
