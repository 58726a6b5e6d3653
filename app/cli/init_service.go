package cli

import (
	"embed"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/sdk"
)

// This file is weir init --lang, which writes a sample service with a pipeline that calls it.

// starters has a directory for each language, and the directory common. The suffix .txt hides a
// file from the Go tool, and is removed when the file is written.
//
//go:embed starters/common/* starters/go/*.txt starters/python/*.py starters/typescript/*.*
var starters embed.FS

// language describes the service that weir init --lang writes.
type language struct {
	// sdkFrom is a directory of sdk.Source, and sdkTo is the directory of its copy. Both are empty
	// if the service needs no SDK.
	sdkFrom, sdkTo string
	// start has the commands that build the service and start it.
	start []string
}

var languages = map[string]language{
	"python":     {sdk.Python, "weir_sdk", []string{"python3 service.py"}},
	"typescript": {sdk.TypeScript, "weir-sdk", []string{"npm install", "npm run build", "node dist/service.js"}},
	"go":         {start: []string{"go run ."}},
}

// nextCommands is a format. Its first argument is a line with a cd command, or empty. The second
// has the commands of language.start.
const nextCommands = `wrote a service, its pipeline and a test; start the service:
%[1]s  %[2]s
then, in another terminal:
%[1]s  weir test pipeline_test.yaml
  weir dev pipeline.yaml --input orders=orders.jsonl
`

// initService writes a service with its pipeline and tests into dir, and prints the next commands.
func initService(w io.Writer, name, dir string) error {
	lang, ok := languages[name]
	if !ok {
		return usageError{fmt.Errorf("--lang is %q, expected python, typescript or go", name)}
	}
	files, err := lang.files(name)
	if err != nil {
		return err
	}
	if err := writeAllNew(dir, files); err != nil {
		return err
	}
	var cd string
	dir = filepath.Clean(dir)
	if dir != "." {
		cd = "  " + commandLine([]string{"cd", dir}) + "\n"
	}
	_, err = fmt.Fprintf(w, nextCommands, cd, strings.Join(lang.start, "\n  "))
	return err
}

// files returns the content of each file of the service, by its relative path. name is the
// language's key in languages.
func (l language) files(name string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, dir := range []string{"starters/common", "starters/" + name} {
		if err := addFiles(files, starters, dir, "."); err != nil {
			return nil, err
		}
	}
	if l.sdkFrom == "" {
		return files, nil
	}
	return files, addFiles(files, sdk.Source, l.sdkFrom, l.sdkTo)
}

// addFiles adds the files in the directory from, with paths in the directory to.
func addFiles(files map[string][]byte, source fs.FS, from, to string) error {
	entries, err := fs.ReadDir(source, from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		text, err := fs.ReadFile(source, path.Join(from, e.Name()))
		if err != nil {
			return err
		}
		files[filepath.Join(to, strings.TrimSuffix(e.Name(), ".txt"))] = text
	}
	return nil
}

// writeAllNew writes the files below dir. It writes nothing if one of them exists.
func writeAllNew(dir string, files map[string][]byte) error {
	names := slices.Sorted(maps.Keys(files))
	for _, name := range names {
		file := filepath.Join(dir, name)
		if _, err := os.Lstat(file); err == nil {
			return usageError{fmt.Errorf("%s already exists, so nothing was written; name another directory", file)}
		}
	}
	for _, name := range names {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return usageError{fmt.Errorf("%w; name another directory", err)}
		}
		if err := writeNew(file, files[name]); err != nil {
			return err
		}
	}
	return nil
}
