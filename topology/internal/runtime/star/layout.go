package star

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
)

// Version is the common format version of a stored Layout, of the state entries of the home step,
// and of the records between the steps of a star.
const Version = 1

// MaxJoins is the most joins of one star. A set of inputs must fit into 64 bits.
const MaxJoins = 63

// Fact is the Column.Input of the fact. The dimension of join i has the input i + 1.
const Fact = 0

// Layout tells where the columns of each join come from. Checkpoints store it.
type Layout struct {
	Version int    `json:"version"`
	Joins   []Join `json:"joins"`
}

// Join is one join of the chain.
type Join struct {
	Name string `json:"name"`
	// Inner is true if a fact without this dimension has no result.
	Inner bool `json:"inner,omitempty"`
	// Width is the number of columns of the dimension.
	Width int `json:"width"`
	// Left has the columns of the left rows, and Results those of the results.
	Left    []Column `json:"left"`
	Results []Column `json:"results"`
	// Key has the positions in Left from which the foreign key is computed. Those columns always
	// belong to the fact, and never to a dimension.
	Key []int `json:"key,omitempty"`
}

// Column is a column of the fact or of a dimension.
type Column struct {
	Input int `json:"input,omitempty"`
	Index int `json:"index"`
	// Text is true if the value has a variable length. Its slot in a row then points into the tail,
	// which follows the slots; see package rowlayout.
	Text bool `json:"text,omitempty"`
}

// Last returns the name of the last join, which has the results of the star.
func (l *Layout) Last() string { return l.Joins[len(l.Joins)-1].Name }

// Home returns the name of the step that stores the facts.
func (l *Layout) Home() string { return l.Last() + stepname.Rows }

// Index returns the position of the join to which a step belongs, or -1. l may be nil.
func (l *Layout) Index(step string) int {
	if l == nil {
		return -1
	}
	owner := stepname.Owner(step)
	return slices.IndexFunc(l.Joins, func(j Join) bool { return j.Name == owner })
}

// SameColumns reports whether l and other differ at most in the names of their joins.
func (l *Layout) SameColumns(other *Layout) bool {
	return slices.EqualFunc(l.Joins, other.Joins, func(a, b Join) bool {
		return a.Inner == b.Inner && a.Width == b.Width && slices.Equal(a.Key, b.Key) &&
			slices.Equal(a.Left, b.Left) && slices.Equal(a.Results, b.Results)
	})
}

// early returns all joins but the last.
func (l *Layout) early() []Join { return l.Joins[:len(l.Joins)-1] }

// results returns the columns of the results of the star.
func (l *Layout) results() []Column { return l.Joins[len(l.Joins)-1].Results }

// rest returns the columns that some join has and the results lack, such as the foreign keys.
func (l *Layout) rest() (rest []Column) {
	for _, j := range l.Joins {
		for _, c := range slices.Concat(j.Left, j.Results) {
			if !slices.Contains(l.results(), c) && !slices.Contains(rest, c) {
				rest = append(rest, c)
			}
		}
	}
	return rest
}

// factWidth returns the number of columns of the fact.
func (l *Layout) factWidth() int { return len(l.Joins[0].Left) }

// keyColumns returns the columns of the fact from which join i computes its foreign key.
func (l *Layout) keyColumns(i int) (columns []Column) {
	for _, at := range l.Joins[i].Key {
		columns = append(columns, l.Joins[i].Left[at])
	}
	return columns
}

// storedAs returns where an entry of home has the given columns. In the result, Input 0 stands for
// entry.wide, which has the columns of the star's results. Input 1 stands for entry.rest, which has
// the other columns (Layout.rest).
func (l *Layout) storedAs(columns []Column) (stored []Column) {
	rest := l.rest()
	for _, c := range columns {
		at := Column{Index: slices.Index(l.results(), c), Text: c.Text}
		if at.Index < 0 {
			at.Input, at.Index = 1, slices.Index(rest, c)
		}
		stored = append(stored, at)
	}
	return stored
}
