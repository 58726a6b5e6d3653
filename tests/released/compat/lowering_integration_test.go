//go:build integration

package compat

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// loweringPackage is a path in the tree of the newest release, as are the imports of the test that
// coverLowering adds to it.
const loweringPackage = "./internal/sql/lower"

// writesPipeline matches the calls with which the lowering writes a step or one of its keys.
var writesPipeline = regexp.MustCompile(`\.(operator|stateful|add|apply|put|set[A-Za-z]*)\(`)

// TestSQLJobsCoverTheLowering lets the newest release lower the scripts of testdata/sql, with
// statement coverage. They must reach each statement that writes a step or a key, unless
// testdata/lowering/unreachable.txt lists it.
func TestSQLJobsCoverTheLowering(t *testing.T) {
	t.Parallel()
	released := newest.build(t)
	missed := missedWrites(t, released, coverLowering(t, released))
	unreachable := lines(readFile(t, "testdata/lowering/unreachable.txt"))

	for _, statement := range missed {
		if !slices.Contains(unreachable, statement) {
			t.Errorf("add a query to testdata/sql that reaches\n%s", statement)
		}
	}
	for _, line := range unreachable {
		if line[0] != '#' && !slices.Contains(missed, line) {
			t.Errorf("remove this line from unreachable.txt:\n%s", line)
		}
	}
}

// coverLowering returns the coverage profile of all scripts.
func coverLowering(t *testing.T, released *tree) string {
	test, err := filepath.Abs("testdata/lowering/scripts_test.go")
	must(t, err)
	added := filepath.Join(released.dir, loweringPackage, filepath.Base(test))
	overlay, err := writeOverlay(map[string]string{added: test})
	must(t, err)

	dir := t.TempDir()
	profile := filepath.Join(dir, "profile")
	args := []string{
		"test", "-vet=off", "-overlay", overlay, "-coverprofile", profile, "-run", "^TestScripts$",
		loweringPackage, "-args",
	}
	values := map[string]string{
		"BROKERS": "kafka.invalid:9092", "REGISTRY": "http://registry.invalid",
		"DATABASE": "postgresql://database.invalid/shop", "DIR": dir, "SERVICE": "http://service.invalid",
		"FIRST_ROW_TTL": newest.firstRowTTL(), "MYSQL": "mysql://database.invalid/shop",
	}
	for _, name := range slices.Concat(newest.scripts(), []string{destinationScript, mysqlScript}) {
		file := filepath.Join(dir, name+".sql")
		writeFile(t, file, sqlScript(t, name, func(name string) string { return values[name] }))
		args = append(args, file)
	}

	if out, err := output(released.dir, "go", args...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return readFile(t, profile)
}

// missedWrites returns the lines that write to the pipeline and have not run, as FILE: TEXT.
func missedWrites(t *testing.T, released *tree, profile string) (missed []string) {
	for _, block := range lines(profile)[1:] {
		file, numbers, _ := strings.Cut(filepath.Base(block), ":")
		var firstLine, firstColumn, lastLine, lastColumn, statements, count int
		_, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d",
			&firstLine, &firstColumn, &lastLine, &lastColumn, &statements, &count)
		must(t, err)
		if count > 0 {
			continue
		}

		source := strings.Split(readFile(t, released.dir, loweringPackage, file), "\n")
		source[lastLine-1] = source[lastLine-1][:lastColumn-1]
		source[firstLine-1] = source[firstLine-1][firstColumn-1:]
		for _, line := range source[firstLine-1 : lastLine] {
			if writesPipeline.MatchString(line) {
				missed = append(missed, file+": "+strings.TrimSpace(line))
			}
		}
	}
	return missed
}
