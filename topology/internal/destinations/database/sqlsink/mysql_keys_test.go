package sqlsink

import (
	"testing"

	"github.com/weirstream/weir/internal/remote/mysql/mydial"
)

func TestOnlyALooseCollationOfFreeTextRefusesSpellings(t *testing.T) {
	for _, c := range []struct {
		codec myCodec
		loose bool
	}{
		{myCodec{collation: "utf8mb4_general_ci"}, true},
		{myCodec{collation: "utf8mb4_general_ci", labels: []string{"a"}}, false},
		{myCodec{collation: "utf8mb4_0900_bin"}, false},
		{myCodec{}, false},
	} {
		keyed := &table{key: []int{0}, columns: []column{{name: "k", columnType: columnType{codec: &c.codec}}}}
		(&mySession{my: new(mydial.Conn)}).noteLooseKeys(keyed, nil)
		if keyed.refusesSpellings != c.loose {
			t.Errorf("%+v gives the conflicts %q", c.codec, keyed.conflicts)
		}
	}
}
