package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommandsThatNeedTheSecretsOfExpressions(t *testing.T) {
	file := filepath.Join(t.TempDir(), "p.yaml")
	const text = `version: 1
job: j
sources: {in: {topic: a, format: json}}
operators: {op: {from: in, set: {a: 'hmacSHA256(a, secretEnv("UNSET_MASK_KEY"))'}}}
sinks: {out: {from: op, topic: b}}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"config", file}, {"plan", file, "--partitions", "a=1,b=1"}} {
		if status, _, errOut := weir(t, args...); status != exitFine {
			t.Errorf("%s: status %d, %s", args[0], status, errOut)
		}
	}
	for _, command := range []string{"run", "validate"} {
		status, _, errOut := weir(t, command, file)
		if status != exitUsage || !strings.Contains(errOut, "p.yaml:4:") || !strings.Contains(errOut, "is not set") {
			t.Errorf("%s: status %d, %s", command, status, errOut)
		}
	}
}
