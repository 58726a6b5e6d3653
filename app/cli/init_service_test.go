package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// "make sdk" also starts each service and runs its tests.
func TestInitWritesAService(t *testing.T) {
	for lang, file := range map[string]string{
		"python": "weir_sdk/__init__.py", "typescript": "weir-sdk/index.ts", "go": "go.mod",
	} {
		dir := filepath.Join(t.TempDir(), "new", "my shop")
		status, out, errOut := weir(t, "init", "--lang", lang, dir)
		if status != exitFine || !strings.Contains(out, "  cd '"+dir+"'\n") {
			t.Fatalf("%s: status %d, %s%s", lang, status, out, errOut)
		}
		if _, err := os.Stat(filepath.Join(dir, file)); err != nil {
			t.Error(err)
		}
		if status, _, errOut := weir(t, "validate", filepath.Join(dir, "pipeline.yaml")); status != exitFine {
			t.Errorf("%s: validate: status %d, %s", lang, status, errOut)
		}
	}
}

func TestInitWritesAServiceWhollyOrNotAtAll(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("service.py", []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"service.py already exists":         {"--lang", "python"},
		"expected python, typescript or go": {"--lang", "rust"},
		"not a directory":                   {"--lang", "go", "service.py"},
	} {
		status, _, errOut := weir(t, append([]string{"init"}, args...)...)
		if files, _ := os.ReadDir("."); status != exitUsage || !strings.Contains(errOut, want) || len(files) != 1 {
			t.Errorf("%v: status %d, files %v, %s", args, status, files, errOut)
		}
	}
}
