package connector

import (
	"regexp"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
)

// A typing mistake can move a value into the key of an option, as in 'password=abc', or swap the
// two. A message that quotes the key could then reveal a secret. This file decides which keys are
// safe to quote.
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

// hasValue reports whether a key seems to include a value, because it has a character such as = or
// a space that no name of an option has.
func hasValue(key string) bool { return keyName.FindString(key) != key && !ownName.MatchString(key) }

// looksLikeOption reports whether a key consists of lower-case words, and does not go on after a
// word such as password.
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

// UnknownKey returns the message for a key that is none of known. It quotes the key only if that is
// close to a known one or looks like an option of several words, and shows no sign of a secret. A
// single word might be a password.
func UnknownKey(key string, known []string) string {
	hint := nearest.Hint(key, known)
	plausible := hint != "" || looksLikeOption(key) && strings.ContainsAny(key, "._-")
	if !plausible || hasValue(key) || afterSecret.MatchString(key) {
		return "unknown option, whose key is not shown because it may hold a secret" + hint
	}
	return "unknown option '" + key + "'" + hint
}
