package dlq

import "slices"

// Report is the outcome of a redrive. Its counts cover the selected dead letters.
type Report struct {
	DryRun bool `json:"dry_run"`
	// Records counts, by topic, the records that were committed, or that a dry run would write.
	Records map[string]int `json:"records"`
	// Redriven counts the dead letters that this run has dealt with. It can exceed the total of
	// Records, because the dead letters of one input record cause only one write.
	Redriven int `json:"redriven"`
	// Refused counts the dead letters that were held back because a risk is not accepted.
	Refused int `json:"refused,omitempty"`
	// Before counts the dead letters whose record an earlier run has written.
	Before  int       `json:"redriven_before"`
	Skipped []Skipped `json:"skipped"`
	Risks   []Risk    `json:"risks"`
	// Foreign counts the records in the dead-letter topics that are not dead letters of this job.
	Foreign int `json:"foreign"`
}

// Skipped is the dead letters that were not redriven for one reason. A later run sees them again.
type Skipped struct {
	Reason string `json:"reason"`
	Detail string `json:"detail"`
	Count  int    `json:"count"`
	// Example is the position of one of the dead letters.
	Example Position `json:"example"`
}

// Unaccepted returns the names of the risks for which the run was refused.
func (r *Report) Unaccepted() (names []string) {
	for _, risk := range r.Risks {
		if !risk.Accepted && !slices.Contains(names, risk.Name) {
			names = append(names, risk.Name)
		}
	}
	return names
}

// The reasons to skip a dead letter.
const (
	noOrigin     = "no_origin"
	unknownTopic = "unknown_topic"
	gone         = "gone"
	copyable     = "gone_with_copy"
	tooLarge     = "too_large"
	overLimit    = "over_limit"
	remoteTopic  = "remote_topic"
)

var skipDetails = map[string]string{
	remoteTopic:  "a redrive does not write to another Kafka cluster; use --to with a topic in the job's own cluster",
	noOrigin:     "no single input record caused them, as with the result of a window; read them with weir tail",
	unknownTopic: "they name a topic that the pipeline does not read",
	gone:         "the input topic no longer has the record, and the dead letter is not a complete copy of it",
	copyable:     "the input topic no longer has the record; --accept copies sends the dead letter in its place",
	tooLarge:     "the uncompressed record exceeds max.message.bytes of the target topic, or kafka.max_request_bytes",
	overLimit:    "one run takes a limited number of dead letters; run the command again",
}

func (r *Report) skip(reason string, at Position) {
	i := slices.IndexFunc(r.Skipped, func(s Skipped) bool { return s.Reason == reason })
	if i < 0 {
		i = len(r.Skipped)
		r.Skipped = append(r.Skipped, Skipped{Reason: reason, Detail: skipDetails[reason], Example: at})
	}
	r.Skipped[i].Count++
}
