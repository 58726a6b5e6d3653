package fill

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/weirstream/weir/internal/formats/rowfile"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// Checkpoints have these names.
func TestTheNamesOfTopicsStayTheSame(t *testing.T) {
	csv := rowfile.Layout{Separator: ';', SkipsFirst: true, Columns: []rowfile.Column{{Name: "s", IsText: true}}}
	table := dblookup.Options{Name: sqltable.Name{Table: "t"}, Columns: []schema.Field{{Name: "id"}}}

	for description, in := range map[string]Input{
		`rows ["{}"] key []`:                              {Rows: []string{"{}"}},
		`rows [] key ["id"] table "" "t" "id" source "a"`: {Table: &table, Key: []string{"id"}},
		`rows [] key [] path "p" [] csv ';' "" false false true "s" true source "a"`: {Files: &Files{Path: "p", Layout: csv}},
	} {
		want := fmt.Sprintf("shop-weir-fill-%.6x", sha256.Sum256([]byte(description)))
		if got := in.Topic("shop", "a"); got != want {
			t.Errorf("%s has the topic %s, want %s", description, got, want)
		}
	}
}
