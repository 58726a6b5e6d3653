package revision

import (
	"encoding/json"

	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

// Record says which revision a cluster has chosen. The zero value means that none is known.
type Record struct {
	// Current is the chosen revision.
	Current string `json:"current"`
	// Proven is true once Current has prepared a checkpoint.
	Proven bool `json:"proven,omitempty"`
	// Previous is the last proven revision before Current, or "".
	Previous string `json:"previous,omitempty"`
}

// With returns the record after a choice of the given revision. If Current is not proven yet and
// the cluster goes back to Previous, that revision is proven at once, because it has made the last
// checkpoint.
func (r Record) With(chosen string) Record {
	switch {
	case chosen == r.Current:
		return r
	case r.Proven:
		return Record{Current: chosen, Previous: r.Current}
	case r.HasState(chosen):
		return Record{Current: chosen, Proven: true}
	}
	return Record{Current: chosen, Previous: r.Previous}
}

// Runs reports whether the given revision is current and proven.
func (r Record) Runs(revision string) bool { return r.Proven && r.Current == revision }

// HasState reports whether the given revision has made the last checkpoint.
func (r Record) HasState(revision string) bool {
	return r.Runs(revision) || !r.Proven && r.Previous == revision
}

// entryID is the key of the record in raftcoord.State.Members. The record is stored as a pseudo
// member, because format 2 of the Raft log allows no new command or field, and nothing else uses
// its table of members. No instance can have this ID.
const entryID = "/revision"

// entry is the stored form of a Record.
type entry struct {
	Record
	// Attempt is the last attempt that the record covers.
	Attempt record.Attempt `json:"attempt"`
}

// Command returns the Raft command that stores r. The record is valid until an attempt after the
// given one is registered.
func (r Record) Command(attempt record.Attempt) raftcoord.Command {
	text, _ := json.Marshal(entry{r, attempt}) // strings and numbers cannot fail
	return raftcoord.SetMember{Member: raftcoord.Member{ID: entryID, Address: entryID, Version: string(text)}}
}

// Stored returns the record in s, or the zero value if there is none. The Raft state may have a
// later attempt that was registered without an update of the record. In that case the record is out
// of date, and Stored returns the zero value too.
func Stored(s raftcoord.State) Record {
	for _, m := range s.Members {
		var e entry
		if m.ID == entryID && json.Unmarshal([]byte(m.Version), &e) == nil && e.Attempt >= s.Attempt {
			return e.Record
		}
	}
	return Record{}
}
