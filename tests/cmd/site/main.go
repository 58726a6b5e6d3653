// Command site prepares the manual for mdBook. "make site" runs it in the root of the module.
//
//	site DIRECTORY
//
// The pages are written to be read in the repository. This command copies those that
// docs/README.md lists to DIRECTORY, with their pictures, and writes that list as SUMMARY.md. A
// link to any other file becomes a link to the repository.
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: site DIRECTORY")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

// write prepares the manual from the current directory, and writes its files below dir.
func write(dir string) error {
	files, err := prepare(os.DirFS("."))
	if err != nil {
		return err
	}
	for name, content := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}
