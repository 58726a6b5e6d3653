package interfaces

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir"
)

// archive maps the paths of text files to their contents. In its stored form, each file follows a line
// such as "-- orders/pipeline.yaml --".
type archive map[string]string

var archiveHeader = regexp.MustCompile(`(?m)^-- (\S+/\S+) --\n`)

// recordedExamples returns the examples and starter files of the recording. With -update, it first
// records those of the working tree.
func recordedExamples(t *testing.T) archive {
	if *update {
		writeFile(t, recordedPath(examplesFile), currentExamples(t).text(t))
	}
	text := readFile(t, recordedPath(examplesFile))
	files, contents := archive{}, archiveHeader.Split(text, -1)
	for i, header := range archiveHeader.FindAllStringSubmatch(text, -1) {
		files[header[1]] = contents[i+1]
	}
	return files
}

// unusedExample matches the files of the examples that no test here reads.
var unusedExample = regexp.MustCompile(`(\.(md|py|ts|java|test\.yaml)|_test\.go|/expected\.txt|/tsconfig\.json)$`)

// currentExamples returns the examples and starter files of the working tree. It leaves out a
// pipeline that the standard binary does not accept, such as one that needs a Go function.
func currentExamples(t *testing.T) archive {
	files, examples := archive{}, filepath.Join(root, "examples")
	for _, name := range glob(t, examples, "*/*.*") {
		required := path.Base(name) == "pipeline.yaml" || strings.HasPrefix(name, "nexmark/") && path.Ext(name) == ".yaml"
		validate := []string{"validate", "--offline", filepath.Join(examples, name)}
		if unusedExample.MatchString(name) ||
			isPipeline(name) && !required && weir.Run(t.Context(), validate, io.Discard, io.Discard) != 0 {
			continue
		}
		files[name] = readFile(t, examples, name)
	}

	for _, name := range glob(t, commands, "starter.*") {
		if isPipeline(name) {
			files["starter/"+name] = readFile(t, commands, name)
		}
	}
	return files
}

// text returns the stored form of the archive.
func (a archive) text(t *testing.T) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(a)) {
		if archiveHeader.MatchString(a[name]) {
			t.Fatalf("%s has a line that looks like the start of a file", name)
		}
		fmt.Fprintf(&text, "-- %s --\n%s\n", name, strings.TrimSuffix(a[name], "\n"))
	}
	return text.String()
}

// extract writes the files into a new directory.
func (a archive) extract(t *testing.T) (dir string) {
	dir = t.TempDir()
	for name, content := range a {
		writeFile(t, filepath.Join(dir, name), content)
	}
	return dir
}

// isPipeline reports whether weir validate takes a file of the examples.
func isPipeline(name string) bool {
	return path.Ext(name) == ".sql" || path.Ext(name) == ".yaml" && !strings.HasSuffix(name, "test.yaml")
}

// TestRecordedPipelinesStayValid validates the recorded pipelines, and runs their test files.
func TestRecordedPipelinesStayValid(t *testing.T) {
	examples := recordedExamples(t)
	t.Chdir(examples.extract(t))
	var pipelines, tests []string
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		if isPipeline(name) {
			pipelines = append(pipelines, name)
		} else if path.Base(name) == "pipeline_test.yaml" {
			tests = append(tests, name)
		}
	}
	if len(pipelines) == 0 || len(tests) == 0 {
		t.Fatal("no example or no test file is recorded")
	}

	workingTree(t, slices.Concat([]string{"validate", "--offline", everyKey}, pipelines)...)
	workingTree(t, append([]string{"test"}, tests...)...)
}

// TestRecordedProgramsCompile compiles the Go programs among the examples as packages of the working
// tree. It does not link them.
func TestRecordedProgramsCompile(t *testing.T) {
	added, packages := map[string]string{}, []string{}
	for name, files := range recordedExamples(t).programs() {
		pkg, dir := "./recorded/"+name, files.extract(t)
		packages = append(packages, pkg)
		for file := range files {
			added[filepath.Join(root, pkg, file)] = filepath.Join(dir, file)
		}
	}
	if len(packages) == 0 {
		t.Fatal("no program is stored")
	}

	list := []string{"-C", root, "list", "-buildvcs=false", "-export", "-overlay", writeOverlay(t, added)}
	output(t, "go", append(list, packages...)...)
}

// programs returns the directories of main packages, each with its files but without pipelines.
func (a archive) programs() map[string]archive {
	programs := map[string]archive{}
	for name, content := range a {
		dir, file := path.Dir(name), path.Base(name)
		if a[dir+"/main.go"] == "" || path.Ext(file) == ".yaml" {
			continue
		}
		if programs[dir] == nil {
			programs[dir] = archive{}
		}
		programs[dir][file] = content
	}
	return programs
}

// writeOverlay returns a file for the -overlay flag of the Go tool.
func writeOverlay(t *testing.T, replaced map[string]string) string {
	text, err := json.Marshal(map[string]any{"Replace": replaced})
	must(t, err)
	file := filepath.Join(t.TempDir(), "overlay.json")
	writeFile(t, file, string(text))
	return file
}
