// Command tiers prints each test of the module with the first tier that runs it. Run it in the root
// of the repository:
//
//	make tiers
//	make tiers SINCE=be179e9
//
// It compiles no test. It asks make for the "go test" commands of each tier, and applies their
// packages, build tags and patterns to the source code. With -since, it also prints the tests of
// that commit that no longer exist. It fails if a test is in no tier, or if the first tier runs a
// test twice.
//
// A tier is a set of make targets that run together; tier.go lists them. The first is the gate, the
// targets that CI runs for every change.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

func main() {
	since := flag.String("since", "", "also print the tests of this commit that no longer exist")
	flag.Parse()

	if err := run(".", *since, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "tiers:", err)
		os.Exit(1)
	}
}

// run prints the tiers of the tests below root. If since names a commit, it also prints the tests
// that were removed after it.
func run(root, since string, out io.Writer) error {
	tiers, err := loadTiers(root)
	if err != nil {
		return err
	}
	tests, err := findTests(root)
	if err != nil {
		return err
	}

	faults := report(tiers, tests, out)
	if since == "" {
		return faults
	}
	return errors.Join(faults, reportRemoved(root, since, tests, out))
}

// report prints the tier of each test, and the size of each tier. The first tier is the gate. It
// returns an error for each test that no tier runs, or that the gate runs twice.
func report(tiers []tier, tests []test, out io.Writer) error {
	var faults []error
	sizes := map[string]int{}
	for _, t := range tests {
		i := slices.IndexFunc(tiers, func(candidate tier) bool { return candidate.runs(t) > 0 })
		if i < 0 {
			faults = append(faults, fmt.Errorf("no tier runs %s; add it to a target of the Makefile", t))
			continue
		}
		if tiers[0].runs(t) > 1 {
			faults = append(faults, fmt.Errorf("the gate runs %s more than once", t))
		}

		sizes[tiers[i].name]++
		fmt.Fprintf(out, "%s\t%s\n", tiers[i].name, t)
	}

	for _, each := range tiers {
		fmt.Fprintf(out, "%d tests in %s\n", sizes[each.name], each.name)
	}
	return errors.Join(faults...)
}

// reportRemoved prints the names of the tests that commit had and that no longer exist. It counts
// each name across all packages, so that a test that has moved does not count as removed.
func reportRemoved(root, commit string, tests []test, out io.Writer) error {
	found, err := output(root, nil, "git", "grep", "-hoE", `^func (Test|Fuzz|Example)\w*`, commit,
		"--", "*_test.go", ":!*/testdata/*")
	if err != nil {
		return err
	}

	before, surplus := 0, map[string]int{}
	for line := range strings.Lines(found) {
		if name := strings.TrimPrefix(strings.TrimSpace(line), "func "); isTest(name) {
			before++
			surplus[name]++
		}
	}
	for _, t := range tests {
		surplus[t.name]--
	}

	for _, name := range slices.Sorted(maps.Keys(surplus)) {
		if surplus[name] > 0 {
			fmt.Fprintf(out, "removed\t%s\n", name)
		}
	}
	fmt.Fprintf(out, "%d tests in %s, and %d now\n", before, commit, len(tests))
	return nil
}
