package jobstatus

import (
	"fmt"

	"github.com/weirstream/weir/internal/formats/duration"
)

// InputLevel is the risk that Kafka's retention deletes input that is still needed.
type InputLevel string

// The levels.
const (
	InputSafe InputLevel = "safe"
	// InputNear: less than a quarter of the retention is left, and the job is not catching up.
	InputNear InputLevel = "near"
	// InputUrgent: the same with less than a tenth.
	InputUrgent InputLevel = "urgent"
	// InputGone: some of the needed input is deleted, and a restore would stop at the gap.
	InputGone InputLevel = "gone"
)

// InputRisk tells how soon Kafka's retention will delete the input that one source must read after
// a restore from a checkpoint or savepoint. It describes the partition with the least time left.
type InputRisk struct {
	// Savepoint is the name of a savepoint; absent for the last committed checkpoint.
	Savepoint string `json:"savepoint,omitempty"`
	// Routine is true for a savepoint that Weir took by itself. It is normal that Kafka deletes the
	// input for such a savepoint while the savepoint still exists, so its risk does not affect the
	// verdict.
	Routine   bool   `json:"routine,omitempty"`
	Source    string `json:"source"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Position is where reading would resume. LogStart is the log start offset.
	Position int64 `json:"position"`
	LogStart int64 `json:"log_start"`
	// LeftSeconds is the minimum time until the record at Position is deleted. It is absent if
	// retention is unlimited or unknown.
	LeftSeconds *float64   `json:"left_seconds,omitempty"`
	Level       InputLevel `json:"level"`
}

// input returns the first risk of the last committed checkpoint that has the given level, or nil.
func (s *Status) input(level InputLevel) *InputRisk {
	for i, r := range s.Inputs {
		if r.Savepoint == "" && r.Level == level {
			return &s.Inputs[i]
		}
	}
	return nil
}

// RetentionWarning describes unprocessed input that Kafka has deleted or will soon delete, or
// returns "" if there is none. joined is put before the text, to connect it to the caller's
// sentence.
func (s *Status) RetentionWarning(joined string) string {
	const longer = "raise the topic's retention.ms or retention.bytes now"
	if r := s.input(InputGone); r != nil {
		return fmt.Sprintf("%sretention has deleted input of %s-%d from offset %d on, and a restart would stop "+
			"at that gap as long as weir status shows it: %s", joined, r.Topic, r.Partition, r.Position, longer)
	}
	r := s.input(InputUrgent)
	if r == nil {
		return ""
	}
	left := ""
	if r.LeftSeconds != nil {
		left = fmt.Sprintf(", in %v or more", duration.Format(seconds(*r.LeftSeconds)))
	}
	return fmt.Sprintf("%sretention will delete input of %s-%d from offset %d on before it is processed%s: %s",
		joined, r.Topic, r.Partition, r.Position, left, longer)
}
