package life

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// operation is one line of a life, such as "trim orders percent=30".
type operation struct {
	line, name string
	words      []string
	numbers    map[string]int
}

var (
	knownWords = []string{
		"succeeds", "timing", "abort", "wipe", "compact", "delete", "in-job", "stop", "crash", "unaligned",
	}
	knownNumbers = []string{
		"instances", "parallelism", "instance", "count", "seed", "percent", "seconds", "ms", "back", "since",
		"kill-after-ms", "batch",
	}
)

// parse reads a life. # starts a comment.
func parse(text string) (all []operation, err error) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		o := operation{line: strings.Join(fields, " "), name: fields[0], numbers: map[string]int{}}
		for _, field := range fields[1:] {
			if !o.addArgument(field) {
				return nil, fmt.Errorf("%s: unknown argument %q", o.line, field)
			}
		}
		all = append(all, o)
	}
	return all, nil
}

// addArgument reports whether field is a known word, or a known name with a number.
func (o *operation) addArgument(field string) bool {
	name, digits, hasNumber := strings.Cut(field, "=")
	if !hasNumber {
		o.words = append(o.words, name)
		return slices.Contains(knownWords, name) || slices.Contains(inputs, name)
	}
	number, err := strconv.Atoi(digits)
	o.numbers[name] = number
	return err == nil && number >= 0 && (slices.Contains(knownNumbers, name) || queries[name] != nil)
}

func (o *operation) has(word string) bool { return slices.Contains(o.words, word) }
