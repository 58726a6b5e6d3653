package function

import (
	"regexp"
	"slices"
)

var wordName = regexp.MustCompile(`^\w+$`)

// Callable returns the function names that Weir may suggest to a user. It leaves out of Names the
// symbols such as +, the phrases such as IS NULL, and the generated functions.
func Callable() []string {
	return slices.DeleteFunc(Names(), func(name string) bool {
		return !wordName.MatchString(name) || Find(name).isGenerated
	})
}
