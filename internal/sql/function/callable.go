package function

import (
	"regexp"
	"slices"
)

var wordName = regexp.MustCompile(`^\w+$`)

// Callable returns Names without the symbols, the phrases and the functions that only EXPLAIN prints.
func Callable() []string {
	return slices.DeleteFunc(Names(), func(name string) bool {
		return !wordName.MatchString(name) || Find(name).isGenerated
	})
}
