package main

import (
	"flag"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mattn/go-shellwords"
)

const module = "github.com/weirstream/weir"

// goTest is what a "go test" command selects.
type goTest struct {
	// packages are relative to the root of the module, and may end in "/...".
	packages, tags []string
	// run and skip are nil if the command lacks the flag.
	run, skip *regexp.Regexp
	short     bool
}

// runs reports whether the command runs t. The test must pass -run, -skip and -short, be in one of
// the packages, and be compiled with the command's build tags.
func (g goTest) runs(t test) bool {
	switch {
	case g.run != nil && !g.run.MatchString(t.name), g.skip != nil && g.skip.MatchString(t.name), g.short && t.slow:
		return false
	}

	contains := func(pattern string) bool {
		parent, recursive := strings.CutSuffix(pattern, "/...")
		return t.dir == parent || recursive && strings.HasPrefix(t.dir, parent+"/")
	}
	return slices.ContainsFunc(g.packages, contains) && t.builtWith(g.tags)
}

var goTestCommand = regexp.MustCompile(`\bgo test `)

// parseScript returns the "go test" commands of a shell script.
func parseScript(script string) (commands []goTest, err error) {
	for line := range strings.Lines(script) {
		for _, found := range goTestCommand.FindAllStringIndex(line, -1) {
			args, err := shellwords.Parse(line[found[1]:]) // it stops at the end of the command
			if err != nil {
				return nil, fmt.Errorf("%s: %w", line, err)
			}
			command, err := parseArgs(args)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", line, err)
			}
			commands = append(commands, command)
		}
	}
	return commands, nil
}

// parseArgs reads the arguments of "go test". It ignores the flags listed below, which do not
// affect which tests run. It fails for an unknown flag, because that one might affect it. -race
// counts as the build tag race.
func parseArgs(args []string) (g goTest, err error) {
	flags := flag.NewFlagSet("go test", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	for _, ignored := range strings.Fields("bench benchtime count ldflags p parallel timeout toolexec") {
		flags.String(ignored, "", "")
	}
	for _, ignored := range strings.Fields("failfast v") {
		flags.Bool(ignored, false, "")
	}
	flags.BoolVar(&g.short, "short", false, "")
	flags.Func("run", "", topLevelPattern(&g.run))
	flags.Func("skip", "", topLevelPattern(&g.skip))
	tags, race := flags.String("tags", "", ""), flags.Bool("race", false, "")
	if err := flags.Parse(args); err != nil {
		return g, err
	}

	g.tags = strings.Split(*tags, ",")
	if *race {
		g.tags = append(g.tags, "race")
	}
	for _, pkg := range flags.Args() {
		g.packages = append(g.packages, path.Join(".", strings.TrimPrefix(pkg, module)))
	}
	return g, nil
}

// topLevelPattern returns a setter for a flag such as -run. It ignores the patterns of subtests.
func topLevelPattern(pattern **regexp.Regexp) func(string) error {
	return func(text string) (err error) {
		top, _, _ := strings.Cut(text, "/")
		*pattern, err = regexp.Compile(top)
		return err
	}
}
