package stage

import (
	"encoding/hex"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestTheStoredFormOfOrigins(t *testing.T) {
	want := []origin{{"essay", 1, 7}, {"image", 0, -1}}
	s := storedRow{version: version{1, 9, 3}, row: []byte("{}"), origins: origins(nil).with(want[0]).with(want[1])}
	stored := s.append(nil)
	golden, err := os.ReadFile("testdata/origins-1.hex")
	if err != nil || hex.EncodeToString(stored) != strings.TrimSpace(string(golden)) {
		t.Fatalf("got %x, want %s, %v", stored, golden, err)
	}

	read, err := readRow(stored)
	got, listErr := read.origins.list()
	if err != nil || listErr != nil || !slices.Equal(got, want) || string(read.row) != "{}" {
		t.Errorf("got %v and %s, %v, %v", got, read.row, err, listErr)
	}
}
