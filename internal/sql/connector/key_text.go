package connector

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
)

// A typing mistake can move a value into its key, as in 'password=abc' = ”, or swap the two.
var (
	// keyName matches the start of a key, up to a character that no name has.
	keyName = regexp.MustCompile(`^[\w.#-]*`)
	// ownName matches the start of the keys that end with the name of a field or a header, which may
	// have any character. Package config checks those names.
	ownName = regexp.MustCompile(`^weir\.([\w-]+\.)*(fields|headers|header_files|metadata|partition_by|decimals)\.`)
	// optionWords matches the usual spelling of options.
	optionWords = regexp.MustCompile(`^[a-z]+([._-][a-z]+)*$`)
	// afterSecret matches a key that goes on after the name of a secret.
	afterSecret = regexp.MustCompile(`(?i)(password|secret|token|user.info).`)
)

// hasValue reports whether a key goes on after its name.
func hasValue(key string) bool { return keyName.FindString(key) != key && !ownName.MatchString(key) }

func looksLikeOption(key string) bool {
	return optionWords.MatchString(key) && !afterSecret.MatchString(key)
}

// QuoteKey returns a key for a message, without a value that may have been typed into it.
func QuoteKey(key string) string {
	if !looksLikeOption(key) {
		return "this option"
	}
	return "'" + key + "'"
}

// UnknownKey describes a key that is none of known. It quotes only what looks like an option.
func UnknownKey(key string, known []string) string {
	hint := nearest.Hint(key, known)
	plausible := hint != "" || looksLikeOption(key) && strings.ContainsAny(key, "._-")
	if !plausible || hasValue(key) || afterSecret.MatchString(key) {
		return "unknown option, whose key is not shown because it may hold a secret" + hint
	}
	return "unknown option '" + key + "'" + hint
}
