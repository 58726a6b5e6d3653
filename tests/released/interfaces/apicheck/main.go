// Command apicheck stores the exported API of a Go module as text, and compares a later version of
// the module with it.
//
//	apicheck record DIRECTORY           print the API of the module in DIRECTORY
//	apicheck compare DIRECTORY FILE...  print the incompatible changes since each recorded FILE
//	apicheck added DIRECTORY FILE...    print the exported names that no recorded FILE has
//
// The output of compare is a JSON object with a list of changes for each file. The command exits with
// 0 if it could compare them, whatever it found.
//
// The comparison uses golang.org/x/exp/apidiff. apidiff compares one package at a time and
// identifies types of other packages by name. It therefore rejects a type that moved and left an
// alias, and it does not inspect the fields and methods of that type. apicheck merges all packages
// of a module into one before it calls apidiff. Moving a type then equals renaming it within a
// package, which apidiff handles.
//
// A recorded API is Go source without function bodies. The compiler's binary export data would be
// simpler to write, but a later Go toolchain may be unable to read it.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/types"
	"os"
	"strings"

	"golang.org/x/exp/apidiff"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "record":
		return record(args[1])
	case len(args) > 2 && args[0] == "compare":
		return compare(args[1], args[2:])
	case len(args) > 2 && args[0] == "added":
		return added(args[1], args[2:])
	}
	return errors.New("expected record DIRECTORY, compare DIRECTORY FILE..., or added DIRECTORY FILE...")
}

// record prints the API of a module. As a check of the printer, it first parses the text again, and
// fails if apidiff finds any difference between the result and the module.
func record(dir string) error {
	m, err := load(dir)
	if err != nil {
		return err
	}
	text := declarations(m)
	stored, differences, err := parse(text, m)
	if err != nil {
		return err
	}

	original, copied := merge(m), merge(stored)
	for _, change := range apidiff.Changes(original, copied).Changes {
		differences = append(differences, change.Message)
	}
	differences = append(differences, incompatible(copied, original)...)
	if len(differences) > 0 {
		return fmt.Errorf("the text differs from the API of %s:\n%s", dir, strings.Join(differences, "\n"))
	}

	_, err = fmt.Print(text)
	return err
}

// compare prints, as JSON, the incompatible changes of the module in dir since each recorded file.
// A type of another module that is no longer found counts as such a change.
func compare(dir string, files []string) error {
	m, err := load(dir)
	if err != nil {
		return err
	}
	current := merge(m)

	changes := map[string][]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		stored, unresolved, err := parse(string(text), m)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		changes[file] = append(unresolved, incompatible(merge(stored), current)...)
	}
	return json.NewEncoder(os.Stdout).Encode(changes)
}

// incompatible returns the changes between two merged modules that can break a program.
func incompatible(before, after *types.Package) (messages []string) {
	readable := strings.NewReplacer(exportedPrefix, "", before.Path()+".", "")
	for _, change := range apidiff.Changes(before, after).Changes {
		if !change.Compatible {
			messages = append(messages, readable.Replace(change.Message))
		}
	}
	return messages
}
