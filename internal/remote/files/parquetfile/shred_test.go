package parquetfile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

func TestEachObjectIsReadAfreshFromTheSameMemory(t *testing.T) {
	s := allTypes()
	shredder, memory := s.NewShredder(), make([]byte, 0, 64)
	for _, c := range [][2]string{
		{`{"n":1234,"s":"ab"}`, `n = 1234, s = "ab"`},
		{`{"s":"abcd","n":12}`, `n = 12, s = "abcd"`},
		{`{"f":1234,"n":"ab"}`, "field n: the value does not fit"},
		{`{"n":1,"s":"a\"bc"}`, `n = 1, s = "a\"bc"`},
		{`{"\u006e":1234567}`, `n = 1234567`},
		{`{ "s" : "" }`, `s = ""`},
	} {
		_, err := shredder.Shred(append(memory, c[0]...), nil)
		if got := string(s.AppendText(nil, shredder)); got != c[1] && !strings.HasPrefix(fmt.Sprint(err), c[1]) {
			t.Errorf("%s: got %s, %v", c[0], got, err)
		}
	}
}

func TestARepeatedKeyIsFoundInALargeMap(t *testing.T) {
	shredder, members := allTypes().NewShredder(), ""
	for n := range 40 {
		members += fmt.Sprintf(`"%d":[],`, n)
		for last := range n + 2 {
			_, err := shredder.Shred(fmt.Appendf(nil, `{"m":{%s"%d":null}}`, members, last), nil)
			if errors.Is(err, errRepeatedKey) != (last <= n) {
				t.Fatalf("the key %d after those up to %d: got %v", last, n, err)
			}
		}
	}
}

func TestNullsTakeLittleSpace(t *testing.T) {
	fields := make([]schema.Field, 1000)
	for i := range fields {
		fields[i] = schema.Field{Name: fmt.Sprint("c", i), Type: &schema.Type{Kind: schema.Int}}
	}
	shredder := NewSchema(fields, Options{}).NewShredder()
	row, err := shredder.Shred([]byte(`{"c500":7}`), nil)
	if err != nil || len(row) > 32 {
		t.Fatalf("got %d bytes, %v", len(row), err)
	}
	if values := shredder.Values(); len(values) != len(fields) || values[500].Int64() != 7 || !values[999].IsNull() {
		t.Errorf("got %v", values)
	}
}
