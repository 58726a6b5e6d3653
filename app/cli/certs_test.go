package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCertsExample runs the examples of the help as they are printed, and a pipeline file with what they say is valid.
func TestCertsExample(t *testing.T) {
	file := starterFile(t)
	t.Chdir(t.TempDir())
	var said string
	for line := range strings.Lines(newCertsInit().Example) {
		status, out, errOut := weir(t, strings.Fields(line)[1:]...)
		if status != exitFine {
			t.Fatalf("%s: status %d, %s", line, status, errOut)
		}
		said = out
	}
	if !strings.Contains(said, "kept certs/ca.crt") || !strings.Contains(said, "made certs/weir-3.crt") {
		t.Errorf("the second example says %s", said)
	}
	_, section, _ := strings.Cut(said, "cluster:\n")
	text := string(starter) +
		"\nparallelism: 2\ncluster:\n  id: weir-3\n  dir: /raft\n  peers: [weir-0:8471, weir-3:8471]\n" + section
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, _, errOut := weir(t, "validate", file); status != exitFine {
		t.Errorf("the pipeline with these certificates: status %d, %s", status, errOut)
	}
}

func TestCertsForPrograms(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	_, out, errOut := weir(t, "certs", "init", dir, "--name=a", "--name=b", "--role=streams", "-o", "json")
	var made madeCerts
	if err := json.Unmarshal([]byte(out), &made); err != nil || len(made.Instances) != 2 || made.Role != "streams" ||
		made.Instances[1].Cert != filepath.Join(dir, "b.crt") || !made.Authority.Made {
		t.Errorf("as JSON: %v, %+v, %s", err, made, errOut)
	}
}

func TestCertsRefusals(t *testing.T) {
	dir := t.TempDir()
	for _, args := range []string{
		"", dir, dir + " --name=ca", dir + " --name=a --days=0", dir + " --name=a --days=9999999999999",
		dir + " --name=a -o xml",
	} {
		if status, _, errOut := weir(t,
			append([]string{"certs", "init"}, strings.Fields(args)...)...); status != exitUsage || errOut == "" {
			t.Errorf("weir certs init %s: status %d, %s", args, status, errOut)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "ca.crt"), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if status, _, errOut := weir(t, "certs", "init", dir, "--name=a"); status != exitFailed ||
		!strings.Contains(errOut, "never replaced") {
		t.Errorf("a damaged authority: status %d, %s", status, errOut)
	}
}
