package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestEverySecretFollowsItsFile(t *testing.T) {
	const first, second = "name=first-0123456789", "name=second-0123456789"
	for _, k := range Keys() {
		if !k.Secret {
			continue
		}
		t.Run(k.Path, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "secret")
			write := func(content string) {
				if err := os.WriteFile(path, []byte(content+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write(first)
			t.Setenv(k.Environment()+"_FILE", path)
			c, _ := Parse("p.yaml", []byte(counting), nil) // most secrets are invalid without other keys
			files := c.SecretFiles()
			if len(files) != 1 || files[0].Setting() != k.FileTwin() {
				t.Fatalf("the files are %v", files)
			}
			steps := [][2]string{{first, first}, {second, second}, {"", second}}
			if secretCheck(k.Path) != nil {
				steps = append(steps, [2]string{"not valid", second})
			}
			for _, step := range steps {
				if write(step[0]); files[0].Or("") != step[1] {
					t.Errorf("the file holds %q, and the value is %q; want %q", step[0], files[0].Or(""), step[1])
				}
			}
		})
	}
}
