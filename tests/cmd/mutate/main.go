// Command mutate measures how many small bugs the tests catch. Run it in the root of the repository:
//
//	go run ./tests/cmd/mutate -n 160 -seed 1
//	go run ./tests/cmd/mutate -n 160 -seed 1 -only 17,42 -run tests/offline/sql
//
// It draws a random sample of the possible mutations of the packages in plan.yaml. A mutation moves
// the boundary of a comparison, drops a term of a sum, replaces a condition or an operand of && or
// || by a constant, or skips a statement. plan.yaml also lists chosen bugs, called planted bugs,
// which every run adds after the sample.
//
// All mutations are compiled into the test binaries at once, and an environment variable switches
// them on. The working tree stays unchanged. The quick tests, which CI runs for every change, come
// first, the cheapest first. The slow tests then get only the mutations that are left.
//
// The output has a line for each mutation, with one of these verdicts:
//
//	caught        a quick test fails with the mutation, twice, and passes without it
//	caught late   only a slow test does so
//	survived      all tests that reach the mutation pass
//	unreached     no test runs the code with values for which the mutation differs
//	undecided     a test timed out or failed only sometimes
//
// A mutation that is not caught needs a test, unless it has no effect. To look at one, run a test
// binary from -dir in the directory of its package, with WEIR_MUTATION=ID.
package main

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/tests/cmd/mutate/mutant"
)

// options are the flags; see main.
type options struct {
	plan, dir, only string
	n               int
	seed            uint64
	run             *regexp.Regexp
	list            bool
}

// plan is the content of plan.yaml, which explains the fields.
type plan struct {
	Packages, Tests, Skip []string
	Planted               []plantedBug
}

func main() {
	o := options{run: new(regexp.Regexp)}
	flag.StringVar(&o.plan, "plan", "tests/cmd/mutate/plan.yaml", "the file with the packages and their tests")
	flag.StringVar(&o.dir, "dir", ".cache/mutate", "the directory for binaries and measurements, which runs share")
	flag.IntVar(&o.n, "n", 160, "the size of the sample")
	flag.Uint64Var(&o.seed, "seed", 1, "the seed of the sample")
	flag.StringVar(&o.only, "only", "", "judge only these mutations, such as 17,42")
	flag.TextVar(o.run, "run", regexp.MustCompile(""), "run only the tests whose DIRECTORY.NAME matches")
	flag.BoolVar(&o.list, "list", false, "list the mutations, and run nothing")
	flag.Parse()

	if err := run(o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

// run draws the mutations and lists them, or builds the tests and prints the verdicts.
func run(o options, out io.Writer) error {
	p, err := readPlan(o.plan)
	if err != nil {
		return err
	}

	mutations, err := p.draw(o, out)
	if err != nil {
		return err
	}
	if o.list {
		for _, m := range mutations {
			fmt.Fprintf(out, "%d\t%s\t%s\n", m.id, m.at, m.description)
		}
		return nil
	}

	quick, slow, err := p.prepare(o, mutations, out)
	if err != nil {
		return err
	}
	report(o, mutations, quick, slow, out)
	return nil
}

func readPlan(path string) (p plan, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return p, err
	}
	if err := yaml.Unmarshal(text, &p); err != nil {
		return p, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// draw returns the sample and the planted bugs, with their IDs.
func (p plan) draw(o options, out io.Writer) ([]mutation, error) {
	if most := mutant.MaxID - len(p.Planted); o.n < 0 || o.n > most {
		return nil, fmt.Errorf("-n is %d, expected 0 to %d", o.n, most)
	}
	all, err := findMutations(p.Packages)
	if err != nil {
		return nil, err
	}
	mutations := sample(all, o.n, o.seed)
	fmt.Fprintf(out, "%d of %d possible mutations, and %d planted bugs\n", len(mutations), len(all), len(p.Planted))

	for _, bug := range p.Planted {
		m, err := bug.mutation()
		if err != nil {
			return nil, err
		}
		mutations = append(mutations, m)
	}
	for i := range mutations {
		mutations[i].id = i + 1
	}
	return mutations, nil
}

// prepare compiles the tests, and measures their quick forms. It returns the quick forms with the
// cheapest first. It leaves out a test that fails without a mutation.
//
// slow has the tests from files with a build tag, and each quick test once more, to run without
// -short.
func (p plan) prepare(o options, mutations []mutation, out io.Writer) (quick, slow []*test, _ error) {
	dir, err := filepath.Abs(o.dir)
	if err != nil {
		return nil, nil, err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, nil, err
	}
	overlay, err := writeOverlay(dir, mutations)
	if err != nil {
		return nil, nil, err
	}
	tests, err := findTests(p.Tests)
	if err != nil {
		return nil, nil, err
	}

	b := builder{dir: dir, overlay: overlay, digests: map[string][sha256.Size]byte{}}
	for _, t := range tests {
		if slices.Contains(p.Skip, t.Name) || !o.run.MatchString(t.String()) {
			continue
		}
		if err := b.build(t); err != nil {
			return nil, nil, err
		}
		if t.Slow {
			slow = append(slow, t)
		} else {
			quick = append(quick, t)
		}
	}

	onAllCores(quick, "measuring", out, b.measure)
	quick = slices.DeleteFunc(quick, func(t *test) bool { return t.Baseline == nil })
	slices.SortStableFunc(quick, func(a, b *test) int { return cmp.Compare(a.cost(), b.cost()) })
	for _, t := range quick {
		slow = append(slow, &test{Dir: t.Dir, Name: t.Name, Binary: t.Binary, Slow: true})
	}
	return quick, slow, nil
}

// onAllCores calls do for each test, and prints the progress and the errors.
func onAllCores(tests []*test, what string, out io.Writer, do func(*test) error) {
	var printing sync.Mutex
	printLine := func(line ...any) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintln(out, line...)
	}

	var running errgroup.Group
	running.SetLimit(runtime.NumCPU())
	for i, t := range tests {
		if i%200 == 0 {
			printLine(what, "test", i+1, "of", len(tests))
		}
		running.Go(func() error {
			if err := do(t); err != nil {
				printLine("left out:", err)
			}
			return nil
		})
	}
	_ = running.Wait() // no goroutine returns an error
}

// report judges the mutations that -only selects, first with the quick tests and then with the slow
// ones. It prints a line for each mutation, and the totals.
func report(o options, mutations []mutation, quick, slow []*test, out io.Writer) {
	if o.only != "" {
		chosen := strings.Split(o.only, ",")
		unwanted := func(m mutation) bool { return !slices.Contains(chosen, strconv.Itoa(m.id)) }
		mutations = slices.DeleteFunc(mutations, unwanted)
	}

	j := newJudge(mutations, (*test).run)
	onAllCores(quick, "quick", out, j.try)
	fmt.Fprintln(out, "the quick tests leave these mutations:", join(j.open))
	onAllCores(slow, "slow", out, j.try)

	counts := map[verdict]int{}
	for _, m := range mutations {
		found := j.findings[m.id]
		counts[found.verdict]++
		fmt.Fprintf(out, "%d\t%s\t%s\t%s\t%s\n", m.id, found.verdict, m.at, m.description, found.reason)
	}
	fmt.Fprintf(out, "%d caught, %d caught late, %d survived, %d unreached, %d undecided\n",
		counts[caught], counts[caughtLate], counts[survived], counts[unreached], counts[undecided])
}
