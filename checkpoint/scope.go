package checkpoint

import "slices"

// A rebuild computes the outputs again from the input, but Kafka may have deleted the oldest input.
// Suppose that the orders up to noon on March 2 are gone. Daily totals can then be corrected from
// March 3 on, which is their horizon. An all-time count would come out too low, so it keeps its
// state. The command decides that for each output topic, and this file has the stored form of its
// decisions.

// Scope limits what a rebuild may change. A nil Scope computes all outputs from all input.
type Scope struct {
	// Decisions has an entry for the topic of each sink.
	Decisions []Decision `json:"decisions"`
	// Missing has the latest time of a record that the replay lacks, by source. It is record.EndOfTime
	// if that time is unknown. A complete source has no entry.
	Missing map[string]int64 `json:"missing,omitempty"`
	// Starts maps each source to the offsets at which the replay begins in its partitions. A source
	// with a topic pattern has one entry for each topic, named SOURCE/TOPIC. The times in Missing
	// describe the records before these offsets.
	Starts map[string][]int64 `json:"starts,omitempty"`
	// Tables are the sources whose rows the replay takes from the job's state.
	Tables []string `json:"tables,omitempty"`
}

// StoredTables returns the sources whose rows the replay takes from the job's state. s may be nil.
func (s *Scope) StoredTables() []string {
	if s == nil {
		return nil
	}
	return s.Tables
}

// Treatment is what a rebuild does to one output.
type Treatment string

// The treatments.
const (
	// Complete computes the output from its whole history.
	Complete Treatment = "complete"
	// Kept continues the former state of the output, and corrects no row.
	Kept Treatment = "kept"
	// FromHorizon corrects only the rows after a horizon.
	FromHorizon Treatment = "horizon"
	// Lossy computes the output from the remaining input, although that may overwrite correct rows
	// with wrong ones.
	Lossy Treatment = "lossy"
)

// Decision is the treatment of one output.
type Decision struct {
	Topic     string    `json:"topic"`
	Treatment Treatment `json:"treatment"`
	// Horizon is zero unless the treatment is FromHorizon or Lossy.
	Horizon Horizon `json:"horizon,omitzero"`
	// Reason is for people.
	Reason string `json:"reason,omitempty"`
}

// Horizon separates the rows that a rebuild may change from the earlier ones. The zero value
// protects no row.
type Horizon struct {
	// Time is the horizon, in milliseconds. If the key of a row has no time, the record's timestamp
	// is compared with Time, and an earlier row is left unchanged.
	Time int64 `json:"time"`
	// Column names the field of a JSON key that holds the time of the row, such as the start of its
	// window. It is empty if the whole key is that time. Last is the greatest such time that is still
	// before the horizon, as text. Last is empty if the keys have no time.
	Column string `json:"column,omitempty"`
	Last   string `json:"last,omitempty"`
}

// Of returns the decision for a topic. s may be nil.
func (s *Scope) Of(topic string) Decision {
	if s != nil {
		if i := slices.IndexFunc(s.Decisions, func(d Decision) bool { return d.Topic == topic }); i >= 0 {
			return s.Decisions[i]
		}
	}
	return Decision{Topic: topic, Treatment: Complete}
}

// SameTreatments reports whether two scopes differ at most in their horizons. Both may be nil.
func (s *Scope) SameTreatments(other *Scope) bool {
	if s == nil || other == nil {
		return s == other
	}
	if !slices.Equal(s.Tables, other.Tables) {
		return false
	}
	return slices.EqualFunc(s.Decisions, other.Decisions, func(a, b Decision) bool {
		return a.Topic == b.Topic && a.Treatment == b.Treatment
	})
}

func (s *Scope) check(f *faults) {
	if s == nil {
		return
	}
	for _, d := range s.Decisions {
		known := slices.Contains([]Treatment{Complete, Kept, FromHorizon, Lossy}, d.Treatment)
		f.add(!known, "topic %q: unknown treatment %q", d.Topic, d.Treatment)
	}
}
