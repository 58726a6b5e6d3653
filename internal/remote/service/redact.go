package service

import (
	"strings"
	"unicode"
)

const (
	// maxExcerptBytes limits the text in an error that comes from outside.
	maxExcerptBytes = 300
	// secretWindow is the length of the parts of a secret that are hidden wherever they appear. Parts
	// are compared because a service may echo a secret shortened, escaped or without its scheme.
	secretWindow = 6
	// minSecretBytes is the length below which a value, such as "1", matches too much to be hidden.
	minSecretBytes = 3
	// minTokenBytes is the higher limit that applies in the text of a rejection, which should stay
	// as written.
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

// hideInRejections replaces the whole words of secrets in the rejections, whose texts go to dead
// letters, the log and the status.
func (r *Reply) hideInRejections(secrets []string) {
	for token := range strings.FieldsSeq(strings.Join(secrets, " ")) {
		for i := 0; i < len(r.Outcomes) && len(token) >= minTokenBytes; i++ {
			for j := range r.Outcomes[i].Rejections {
				text := &r.Outcomes[i].Rejections[j].Error
				*text = strings.ReplaceAll(*text, token, "***")
			}
		}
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
