package service

import (
	"slices"
	"strings"
	"unicode"
)

const (
	// maxExcerptBytes limits the text in an error that comes from outside.
	maxExcerptBytes = 300
	// secretWindow is the length of the parts of a secret that are hidden wherever they appear. Parts
	// are compared because a service may echo a secret shortened, escaped or without a prefix such as
	// "Bearer".
	secretWindow = 6
	// minSecretBytes is the length below which a value, such as "1", matches too much to be hidden.
	minSecretBytes = 3
	// minTokenBytes replaces minSecretBytes for the reason that a service gives for a rejection or a
	// retry. That text should reach the user unchanged where possible, so only whole words of a
	// secret that have at least this length are hidden in it.
	minTokenBytes = 8
)

// excerpt returns the start of text on one line, with *** in place of the secrets. A run of hidden
// bytes becomes one ***, and a run of spaces and unprintable characters becomes one space.
func excerpt(text string, secrets []string) string {
	text = strings.TrimSpace(text)
	// The search goes a little beyond the excerpt, to find a secret that the cut divides.
	hidden := findSecrets(text[:min(len(text), maxExcerptBytes+secretWindow)], secrets)
	var b strings.Builder
	space := false
	for i, r := range text {
		blank := !unicode.IsPrint(r) || r == ' '
		switch {
		case i >= maxExcerptBytes:
			return b.String() + "..."
		case hidden[i] && (i == 0 || !hidden[i-1]):
			b.WriteString("***")
		case hidden[i], blank && space:
		case blank:
			b.WriteByte(' ')
		default:
			b.WriteRune(r)
		}
		space = blank
	}
	return b.String()
}

// hasReasons reports whether the reply rejects or postpones an event. Most replies do neither, and
// need no search for secrets.
func (r *Reply) hasReasons() bool {
	for i := range r.Outcomes {
		if o := &r.Outcomes[i]; o.Retry != nil || len(o.Rejections) > 0 {
			return true
		}
	}
	return false
}

// hideInReasons hides the secrets in the reasons that the service gives for its rejections and
// retries. Those texts go to dead letters, the log and the status.
func (r *Reply) hideInReasons(secrets []string) {
	for _, token := range tokensOf(secrets) {
		for i := range r.Outcomes {
			r.Outcomes[i].hideInReasons(token)
		}
	}
}

// tokensOf returns the parts of the secrets that a service may repeat: each word, followed by the
// values in it if it is a list such as a=1&b=2. It leaves out those below minTokenBytes.
func tokensOf(secrets []string) (tokens []string) {
	isSeparator := func(r rune) bool { return r == '&' || r == ';' || r == ',' }
	for word := range strings.FieldsSeq(strings.Join(secrets, " ")) {
		tokens = append(tokens, word)
		for pair := range strings.FieldsFuncSeq(word, isSeparator) {
			_, value, _ := strings.Cut(pair, "=")
			tokens = append(tokens, value)
		}
	}
	return slices.DeleteFunc(tokens, func(token string) bool { return len(token) < minTokenBytes })
}

// hideInReasons replaces one part of a secret with ***.
func (o *Outcome) hideInReasons(token string) {
	for i := range o.Rejections {
		o.Rejections[i].Error = strings.ReplaceAll(o.Rejections[i].Error, token, "***")
	}
	if o.Retry != nil {
		o.Retry.Error = strings.ReplaceAll(o.Retry.Error, token, "***")
	}
}

// findSecrets marks the bytes of text that are part of a secret.
func findSecrets(text string, secrets []string) []bool {
	hidden := make([]bool, len(text))
	for _, secret := range secrets {
		n := min(len(secret), secretWindow)
		for i := 0; n >= minSecretBytes && i+n <= len(text); i++ {
			if strings.Contains(secret, text[i:i+n]) {
				for j := range n {
					hidden[i+j] = true
				}
			}
		}
	}
	return hidden
}
