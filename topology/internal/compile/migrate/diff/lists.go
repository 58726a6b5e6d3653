package diff

import "slices"

// The phases of the comparison use these helpers on lists of steps and columns. None changes its
// arguments.

// EachMatches reports whether each element of some has a match in all.
func EachMatches[T any](some, all []T, match func(a, b T) bool) bool {
	for _, a := range some {
		if !slices.ContainsFunc(all, func(b T) bool { return match(a, b) }) {
			return false
		}
	}
	return true
}

// Without returns the elements of names that are not in others.
func Without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// RenameAll returns the result of rename for each name.
func RenameAll(names []string, rename func(string) string) (renamed []string) {
	for _, name := range names {
		renamed = append(renamed, rename(name))
	}
	return renamed
}
