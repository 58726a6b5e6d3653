package dlq

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// Cause summarizes the dead letters of one step whose errors differ only in numbers and quoted
// values.
type Cause struct {
	// ID depends only on Operator and Error.
	ID       string `json:"id"`
	Operator string `json:"operator"`
	// Location is the place in the SQL script that failed. It is taken from the last dead letter
	// that has one, because an edit of the script can move the line.
	Location scriptnames.Location `json:"location,omitzero"`
	// Error has "…" for each quoted value, and # for each word with a digit.
	Error  string   `json:"error"`
	Topics []string `json:"topics"`
	Count  int      `json:"count"`
	// Redriven counts the dead letters whose input record has been redriven.
	Redriven int `json:"redriven"`
	// NoOrigin counts the dead letters that name no input record.
	NoOrigin int `json:"no_origin"`
	// First and Last are record timestamps.
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
	Example Example   `json:"example"`
}

// Example is one dead letter. Key and Value are shortened to about 200 bytes.
type Example struct {
	Position
	Origin Position `json:"origin,omitzero"`
	Error  string   `json:"error"`
	Key    string   `json:"key"`
	Value  string   `json:"value"`
}

const (
	exampleBytes = 200
	// maxCauses limits the causes that are told apart. Further ones are counted as otherCauses.
	maxCauses   = 10_000
	otherCauses = "other"
)

// variable matches a quoted value, or a word, which may be a signed number, a time or a UUID.
var variable = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\B'(?:[^'\\]|\\.)*'|` + "`[^`]*`" + `|-?\w+(?:[-+:./]+\w+)*`)

// fixedWords contain digits, but are names and not values from a record, so normalize keeps them.
var fixedWords = []string{"int64", "float64", "base64", "sha256", "UTF-8", "UTF-16"}

// normalize removes the parts of an error message that vary from record to record. The ID of a
// cause is a hash of the result, so a change here breaks the commands in which users have saved
// IDs.
func normalize(message string) string {
	return variable.ReplaceAllStringFunc(message, func(part string) string {
		switch {
		case strings.ContainsAny(part[:1], "\"'`"):
			return `"…"`
		case strings.ContainsAny(part, "0123456789") && !slices.Contains(fixedWords, part):
			return "#"
		}
		return part
	})
}

// causeOf returns the ID and the normalized error of the cause of l.
func causeOf(l *letter) (id, pattern string) {
	pattern = normalize(l.message)
	sum := sha256.Sum256([]byte(l.step + "\x00" + pattern))
	return hex.EncodeToString(sum[:5]), pattern
}

// causes has the causes by ID.
type causes map[string]*Cause

// add counts a dead letter. The example is the first one that has not been redriven.
func (all causes) add(l *letter, redriven bool) {
	c := all.of(l)
	// If all earlier dead letters were redriven, the first one that was not replaces the example.
	if c.Count == 0 || c.Count == c.Redriven && !redriven {
		c.Example = Example{
			Position: l.at, Origin: l.origin, Error: l.message,
			Key: clip.Middle(string(l.record.Key), exampleBytes), Value: clip.Middle(string(l.record.Value), exampleBytes),
		}
	}
	// The limit is the end of the year 9999, because JSON has no form for later times.
	at := time.UnixMilli(min(max(l.timestamp.UnixMilli(), 0), 253402300799999)).UTC()
	if c.Count == 0 || at.Before(c.First) {
		c.First = at
	}
	if at.After(c.Last) {
		c.Last = at
	}
	if !slices.Contains(c.Topics, l.at.Topic) {
		c.Topics = append(c.Topics, l.at.Topic)
	}
	// The entry otherCauses mixes different steps, so no single location is right for it.
	if c.ID != otherCauses {
		c.Location = cmp.Or(l.location, c.Location)
	}
	c.Count++
	if redriven {
		c.Redriven++
	}
	if l.origin.Topic == "" {
		c.NoOrigin++
	}
}

// of returns the cause of l, and adds it if it is new. Once there are maxCauses, all new ones share
// the entry otherCauses.
func (all causes) of(l *letter) *Cause {
	id, pattern := causeOf(l)
	step := l.step
	if all[id] == nil && len(all) >= maxCauses {
		id, step, pattern = otherCauses, "", "all further causes"
	}
	if all[id] == nil {
		all[id] = &Cause{ID: id, Operator: step, Error: pattern}
	}
	return all[id]
}

// sorted returns the causes with the most dead letters left to redrive first.
func (all causes) sorted() []*Cause {
	list := slices.AppendSeq([]*Cause{}, maps.Values(all))
	slices.SortFunc(list, func(a, b *Cause) int {
		return cmp.Or(cmp.Compare(b.Count-b.Redriven, a.Count-a.Redriven), cmp.Compare(a.ID, b.ID))
	})
	return list
}
