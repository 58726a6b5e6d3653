package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// A deployment can map a secret to the variable that expects the path of its file.
func TestASecretInPlaceOfItsFileIsNotShown(t *testing.T) {
	var names []string
	for _, k := range Keys() {
		if k.Secret {
			names = append(names, k.Environment()+"_FILE")
		} else if strings.HasSuffix(k.Path, "_file") || strings.HasSuffix(k.Path, ".key") {
			names = append(names, k.Environment())
		}
	}
	if len(names) < 20 {
		t.Fatalf("only these variables name files: %q", names)
	}

	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			for _, value := range []string{"HUSH", "Zx9+made/HUSH", "/HUSH", "HUSH/", "./HUSH", "//HUSH", `{"a": "HUSH"}`} {
				t.Setenv(name, value)
				c, err := Parse("p.yaml", []byte(small), nil)
				if shown := fmt.Sprint(err, c.Settings()); strings.Contains(shown, "HUSH") {
					t.Errorf("the value %s is shown: %s", value, shown)
				}
			}
		})
	}
}

func TestAMissingFileIsNamedIfItsDirectoryExists(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tokn")
	t.Setenv("WEIR__HTTP__TOKEN_FILE", path)
	if _, err := Parse("p.yaml", []byte(small), nil); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v, want the path", err)
	}
}

func TestATokenInPlaceOfItsFileIsNotShown(t *testing.T) {
	if _, err := ReadToken("HUSH"); err == nil || strings.Contains(err.Error(), "HUSH") {
		t.Errorf("got %v", err)
	}
}
