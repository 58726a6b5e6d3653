package stage

import (
	"bytes"
	"os"
	"reflect"
	"testing"
)

func TestVersion1OfTheExtensionKeepsItsBytes(t *testing.T) {
	golden, err := os.ReadFile("testdata/extended-row-1.bin")
	if err != nil {
		t.Fatal(err)
	}

	wantClaims := claims{since: 7, list: []claim{
		{version{1, 2, 3}, 4, 5, []byte("new")},
		{version{0, 2, 3}, 6, 5, []byte("moved")},
		{version{2, 2, 3}, 8, 5, nil},
	}}
	want := storedRow{version: version{1, 2, 3}, row: []byte("new"), pending: true, emitted: []byte("old")}
	want.extension = extension{wantClaims.append(nil, want.row), []byte("is"), []byte("was"), 9}
	if got := want.append(nil); !bytes.Equal(got, golden) {
		t.Errorf("wrote %x, want %x", got, golden)
	}

	got, err := readRow(golden)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v and %v, want %+v", got, err, want)
	}

	var gotClaims claims
	if err := gotClaims.read(got.claims, got.row); err != nil || !reflect.DeepEqual(gotClaims, wantClaims) {
		t.Errorf("read %+v and %v, want %+v", gotClaims, err, wantClaims)
	}
	if new(claims).read(got.claims[:len(got.claims)-1], got.row) == nil {
		t.Error("read claims that are cut short")
	}
}
