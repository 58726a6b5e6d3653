package statestore_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/sstable"
)

// TestPebbleFormatsMatchTheRelease writes the golden checkpoints again and compares Pebble's file
// formats with those of the released files. It fails when a Pebble upgrade or a changed option
// would store something that the released version may be unable to read.
func TestPebbleFormatsMatchTheRelease(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "checkpoints")
	writeCheckpoints(t, dir)
	got, want := pebbleFormatsIn(t, dir), pebbleFormatsIn(t, "testdata/checkpoints-v3")
	if !slices.Equal(got, want) {
		t.Errorf("stored formats:\n%s\n\nreleased formats:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for _, fact := range []string{"format major version 024", ".sst format (Pebble,v7)", ".layer format (Pebble,v7)"} {
		if !slices.Contains(got, fact) {
			t.Errorf("%q is missing from %q", fact, got)
		}
	}
}

// formatOptions are the keys of Pebble's OPTIONS file that decide what compactions write.
var formatOptions = []string{
	"pebble_version", "format_major_version", "comparer", "merger", "key_schema", "enable_columnar_blocks",
	"compression", "filter_policy", "filter_type",
}

// pebbleFormatsIn returns the distinct format properties of the Pebble files below dir, sorted.
func pebbleFormatsIn(t *testing.T, dir string) []string {
	t.Helper()
	facts := map[string]bool{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		switch name, ext := e.Name(), filepath.Ext(path); {
		case strings.HasPrefix(name, "marker.format-version."):
			facts["format major version "+ext[1:]] = true
		case strings.HasPrefix(name, "OPTIONS-"):
			for line := range strings.Lines(string(content)) {
				line = strings.TrimSpace(line)
				if key, _, _ := strings.Cut(line, "="); slices.Contains(formatOptions, key) || line == "[Value Separation]" {
					facts["option "+line] = true
				}
			}
		case ext == ".sst" || ext == ".layer":
			for _, fact := range sstableFormatOf(t, content) {
				facts[ext+" "+fact] = true
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(facts))
}

func sstableFormatOf(t *testing.T, content []byte) []string {
	t.Helper()
	r, err := sstable.NewMemReader(content, sstable.ReaderOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	format, err := r.TableFormat()
	if err != nil {
		t.Fatal(err)
	}
	p, err := r.ReadPropertiesBlock(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		fmt.Sprint("format ", format), "comparer " + p.ComparerName, "merger " + p.MergerName,
		"key schema " + p.KeySchemaName, "compression " + p.CompressionName, "filter " + p.FilterPolicyName,
	}
}
