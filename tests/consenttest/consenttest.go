// Package consenttest takes a consent, such as --drop-state=totals@5f0c21ab, from the message that
// offers it, as a user does.
package consenttest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// Flag returns the last consent in a message that begins with prefix, such as "--drop-state=totals".
// The message is a string, an error, or anything else that prints.
func Flag(t testing.TB, message any, prefix string) string {
	t.Helper()
	text := fmt.Sprint(message)
	all := regexp.MustCompile(regexp.QuoteMeta(prefix)+`[^\s;]*@[0-9a-f]{8}`).FindAllString(text, -1)
	if len(all) == 0 {
		t.Fatalf("this text offers no %s:\n%s", prefix, text)
	}
	return all[len(all)-1]
}

// Values returns the values of that flag, as the settings take them.
func Values(t testing.TB, message any, prefix string) []string {
	t.Helper()
	_, values, _ := strings.Cut(Flag(t, message, prefix), "=")
	return strings.Split(values, ",")
}
