package pipelinetest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The name of a test file ends with Suffix or shortSuffix, in upper or lower case.
const (
	Suffix      = "_test.yaml"
	shortSuffix = "_test.yml"
)

// Find returns the test files at the given paths, each once. A file may have any name. A directory
// is searched recursively, except for hidden files and directories, and must have a test file.
func Find(paths []string) (files []string, err error) {
	seen := map[string]bool{}
	for _, path := range paths {
		found, err := findBelow(path)
		if err != nil {
			return nil, err
		}
		for _, file := range found {
			if !seen[file] {
				files, seen[file] = append(files, file), true
			}
		}
	}
	return files, nil
}

func isTestFile(name string) bool {
	name = strings.ToLower(name)
	return strings.HasSuffix(name, Suffix) || strings.HasSuffix(name, shortSuffix)
}

// findBelow returns path itself if it is a file, and otherwise the test files below it that are not
// hidden. A directory without any is an error.
func findBelow(path string) (files []string, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("looking for tests: %w", err)
	}
	if !info.IsDir() {
		return []string{filepath.Clean(path)}, nil
	}
	// With the separator, the walk follows path itself if it is a symbolic link.
	root := path + string(filepath.Separator)
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return fmt.Errorf("looking for tests: %w", err)
		}
		hidden := name != root && strings.HasPrefix(d.Name(), ".")
		if hidden && d.IsDir() {
			return fs.SkipDir
		}
		if !hidden && !d.IsDir() && isTestFile(name) {
			files = append(files, name)
		}
		return nil
	})
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("the directory %s has no file named *%s or *%s; docs/sql/testing.md shows how to write one",
			path, Suffix, shortSuffix)
	}
	return files, err
}
