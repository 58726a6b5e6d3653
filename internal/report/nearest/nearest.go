// Package nearest finds the known name that a mistyped one was most likely meant to be.
package nearest

import "strings"

// Match returns the known name nearest to name, or "" when none is near enough to be meant. It
// ignores case, and allows one edit for every three bytes of name, but at least one. If no name is
// that near, it looks for one that differs only by a suffix; see extended.
func Match(name string, known []string) string {
	best, bestDistance := "", max(1, len(name)/3)+1
	for _, k := range known {
		if d := distance(strings.ToLower(name), strings.ToLower(k)); d < bestDistance {
			best, bestDistance = k, d
		}
	}
	if best == "" {
		best = extended(name, known)
	}
	return best
}

// Typo returns the first known name that one keystroke turns into name, or "". Unlike Match, it suits
// names whose meaning changes with a suffix.
func Typo(name string, known []string) string {
	for _, k := range known {
		if distance(strings.ToLower(name), strings.ToLower(k)) <= 1 {
			return k
		}
	}
	return ""
}

// extended returns the first known name that is a prefix of name, or that begins with name.
func extended(name string, known []string) string {
	const enough = 2 // the shortest meaningful common prefix
	for _, k := range known {
		if min(len(name), len(k)) >= enough && (strings.HasPrefix(name, k) || strings.HasPrefix(k, name)) {
			return k
		}
	}
	return ""
}

// Hint returns ", did you mean x?" for the nearest known name, or "".
func Hint(name string, known []string) string { return HintBehind("", name, known) }

// HintBehind is Hint for names with a common prefix, which it ignores in the comparison.
func HintBehind(prefix, name string, known []string) string {
	short := make([]string, len(known))
	for i, k := range known {
		short[i] = strings.TrimPrefix(k, prefix)
	}
	if m := Match(strings.TrimPrefix(name, prefix), short); m != "" {
		return ", did you mean " + prefix + m + "?"
	}
	return ""
}

// distance is the number of insertions, deletions, replacements and swaps of neighbours between a and b.
func distance(a, b string) int {
	// Entry j of row i is the distance between a[:i] and b[:j]. last is row i-1, and before is row
	// i-2.
	before, last := make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			// The last two bytes of a[:i] and b[:j] are swapped, as in "for" and "fro". That is one edit.
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last = last, row
	}
	return last[len(b)]
}
