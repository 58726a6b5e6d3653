package interfaces

import (
	"bytes"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// The paths are absolute, because some tests change the working directory.
var (
	root     = testrun.File(".")
	testdata = testrun.File("tests/released/interfaces/testdata")
	commands = testrun.File("app/cli")
	everyKey = filepath.Join(testdata, "every_key.yaml")
)

// The files in testdata/recorded.
const (
	apiFile         = "api.txt"
	namesFile       = "names.txt"
	tagsFile        = "json_tags.txt"
	expressionsFile = "expressions.tsv"
	sqlFile         = "sql_functions.tsv"
	companionsFile  = "companions.txt"
	pythonFile      = "python.txt"
	examplesFile    = "examples.txt"
)

var update = flag.Bool("update", false, "replace the recording by what the working tree has")

func recordedPath(file string) string { return filepath.Join(testdata, "recorded", file) }

// recorded returns the lines of a file of the recording.
func recorded(t *testing.T, file string) surface {
	s := surface{}
	for _, name := range lines(readFile(t, recordedPath(file))) {
		s[name] = true
	}
	if len(s) == 0 {
		t.Fatalf("%s is empty", file)
	}
	return s
}

// reject fails the test if there are findings.
func reject(t *testing.T, findings []string) {
	t.Helper()
	if len(findings) > 0 {
		t.Errorf("a program that follows the manual may break; undo the change, or write its upgrade step and run "+
			"make record-interfaces:\n%s", strings.Join(findings, "\n"))
	}
}

// requireKept fails the test if current lacks a name of a recorded file. With -update, it replaces
// the file instead.
func requireKept(t *testing.T, file string, current surface) {
	t.Helper()
	if *update {
		writeFile(t, recordedPath(file), current.text())
	}
	reject(t, recorded(t, file).missingFrom(current))
}

// watchFiles lists all directories below dir. The Go tool then discards a cached result when one of
// their files changes, even if only another process reads that file.
func watchFiles(t *testing.T, dir string) {
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != "." && (entry.Name()[0] == '.' || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		return err
	}))
}

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return out
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(content)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

// page returns a page of the reference manual.
func page(t *testing.T, name string) string { return readFile(t, root, "docs/reference", name) }

// glob returns the files that match a pattern. The path of dir may have any characters.
func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	names, err := fs.Glob(os.DirFS(dir), pattern)
	must(t, err)
	return names
}
