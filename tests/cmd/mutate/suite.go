package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// test is a top-level test in its quick or its slow form.
type test struct {
	Dir, Name, Binary string
	// Slow is false for the quick form: a test from a file without a build tag, run with -short.
	// That is the form that CI runs for every change.
	Slow bool
	// Baseline is a run without a mutation. It is nil until the test has been measured.
	Baseline *usage
}

// usage is what one run of a test has used.
type usage struct {
	CPU, Elapsed time.Duration
	// Reached has the IDs of the mutations whose code the test has run with values for which the
	// mutation differs. The test cannot catch any other.
	Reached []int
}

func (t *test) String() string { return t.Dir + "." + t.Name }

// cost estimates how expensive the test is, so that cheap tests can run first. Elapsed time counts
// much less than CPU time, because it varies with the load of the machine.
func (t *test) cost() time.Duration { return t.Baseline.CPU + t.Baseline.Elapsed/20 }

var (
	testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(\w+ \*testing\.[TF]\)`)
	buildTag     = regexp.MustCompile(`(?m)^//go:build [a-z]`)
)

// findTests returns the tests in the files that match the patterns.
func findTests(patterns []string) (tests []*test, err error) {
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			return nil, fmt.Errorf("no file matches %s; update the tests in the plan", pattern)
		}

		for _, file := range files {
			source, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			for _, match := range testFunction.FindAllSubmatch(source, -1) {
				tests = append(tests, &test{Dir: filepath.Dir(file), Name: string(match[1]), Slow: buildTag.Match(source)})
			}
		}
	}
	return tests, nil
}

// builder compiles each package's tests once, and measures each test once for each binary.
type builder struct {
	dir, overlay string
	// digests has the digest of each binary that is up to date.
	digests map[string][sha256.Size]byte
}

// build sets t.Binary, and compiles that binary with the mutations unless this run has done so.
func (b *builder) build(t *test) error {
	t.Binary = filepath.Join(b.dir, flat(t.Dir)+".test")
	if _, built := b.digests[t.Binary]; built {
		return nil
	}

	_, err := goTool("test", "-c", "-vet=off", "-tags=integration", "-overlay", b.overlay, "-o", t.Binary, "./"+t.Dir)
	if err != nil {
		return err
	}
	binary, err := os.ReadFile(t.Binary)
	b.digests[t.Binary] = sha256.Sum256(binary)
	return err
}

// measure runs a test without a mutation, unless an earlier run has stored the measurements.
func (b *builder) measure(t *test) error {
	path := filepath.Join(b.dir, fmt.Sprintf("%.8x-%s.json", b.digests[t.Binary], t.Name))
	if stored, err := os.ReadFile(path); err == nil {
		return json.Unmarshal(stored, &t.Baseline)
	}

	used, err := t.run(nil)
	if err != nil {
		return fmt.Errorf("%s fails without a mutation: %w", t, err)
	}
	t.Baseline = &used
	return writeJSON(path, used)
}
