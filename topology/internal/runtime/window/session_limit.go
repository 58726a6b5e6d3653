package window

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/topology/verb"
)

const defaultSessionRows, defaultSessionBytes = 1_000_000, 1 << 30

// SessionLimit bounds a session that stores its rows.
type SessionLimit struct {
	// verb is the name of the section with the limits, for the error message.
	verb        string
	rows, bytes uint64
}

// SessionLimitKeys describes the keys that CompileSessionLimit reads.
func SessionLimitKeys() []verb.Property {
	return []verb.Property{{
		Name: "max_rows", Changeable: true,
		Doc: "The most rows of one session; 1000000 by default. A further record goes to on_error.",
	}, {
		Name: "max_bytes", Changeable: true,
		Doc: "The most bytes that the stored rows of one session may have; 1073741824 (1GiB) by default. " +
			"A record that does not fit goes to on_error.",
	}}
}

// CompileSessionLimit reads the limit from the section of a verb.
func CompileSessionLimit(c *verb.Compiler, section verb.Arg) SessionLimit {
	l := SessionLimit{verb: section.Name, rows: defaultSessionRows, bytes: defaultSessionBytes}
	if limit := section.Get("max_rows"); limit.Given() {
		l.rows = uint64(c.Int(limit, 1, math.MaxInt32))
	}
	if limit := section.Get("max_bytes"); limit.Given() {
		l.bytes = uint64(c.Int(limit, 1, math.MaxInt64))
	}
	return l
}

// Check returns an error for on_error if the session of a key may not have the given size.
func (l SessionLimit) Check(key []byte, rows, bytes uint64) error {
	switch {
	case rows > l.rows:
		return l.exceeded(key, l.rows, "rows")
	case bytes > l.bytes:
		return l.exceeded(key, l.bytes, "bytes")
	}
	return nil
}

func (l SessionLimit) exceeded(key []byte, limit uint64, unit string) error {
	return fmt.Errorf("the session of the key %q would have more than %d %s; raise %s.max_%[3]s "+
		"(in SQL, SET 'weir.sessions.max_%[3]s'), shorten the gap, or filter the key out",
		clip.Middle(string(key), 64), limit, unit, l.verb)
}
