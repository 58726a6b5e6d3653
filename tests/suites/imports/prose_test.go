package imports

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

func TestOnlyTheConverterReadsProse(t *testing.T) {
	root := os.DirFS("../../..")
	importers := map[string]bool{}
	err := fs.WalkDir(root, "topology", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" {
			return err
		}
		text, err := fs.ReadFile(root, name)
		if strings.Contains(string(text), compiler+`described"`) {
			importers[path.Dir(name)] = true
		}
		return err
	})
	if err != nil || len(importers) != 1 || !importers[compiler+"released"] {
		t.Errorf("%v import package described, want only package released; read the steps.Step (%v)", importers, err)
	}
}
