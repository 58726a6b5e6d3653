package failure

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/record"
)

// ErrStartTimeout is the cause of contexts that kafka.start_timeout ends.
var ErrStartTimeout = errors.New("the brokers did not respond within kafka.start_timeout")

// TopicGoneError says that a topic of the job has been deleted, or was never created.
type TopicGoneError struct{ Topic string }

// Error names the topic.
func (e *TopicGoneError) Error() string {
	return fmt.Sprintf("topic %s does not exist: create it, for example with weir topics create FILE; "+
		"if the job has read or written it before, the next start reports what was lost", e.Topic)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *TopicGoneError) OperatorDecides() bool { return true }

// LostLedgerError says that the ledger is not the one that the job's checkpoints were committed in.
type LostLedgerError struct {
	Topic string
	// Newest is the newest checkpoint in the store.
	Newest record.CheckpointID
	// Renamed is true if the checkpoint lists no topic with the ledger's name.
	Renamed bool
	// Strange is true if no topic of the job has the ID that the checkpoint recorded.
	Strange bool
	// Consent is the value of --accept-loss for the ledger. Others has those for the outputs and
	// sources that were lost along with it.
	Consent string
	Others  []string
}

// Error names the checkpoint that the job would resume from, and the possible loss.
func (e *LostLedgerError) Error() string {
	if e.Strange {
		return fmt.Sprintf("this looks like another Kafka cluster than that of checkpoint %d, "+
			"the newest in the store: the topics have the same names, "+
			"but none has the same ID. Fix kafka.brokers; "+
			"for a second cluster give the job another checkpoint.store. If all topics were "+
			"deleted and created again, continuing writes only new results and removes the earlier checkpoints. "+
			"A mirrored input needs --seek=SOURCE=group:NAME, because --accept-loss would count its records twice", e.Newest)
	}
	if e.Renamed {
		return fmt.Sprintf("checkpoint %d, the newest in the store, was not committed in ledger %s, "+
			"but in one of another name: set kafka.ledger to its previous value. "+
			"Continuing from the checkpoint repeats nothing, but can lose its results if it was in progress when the "+
			"job last ended", e.Newest, e.Topic)
	}
	return fmt.Sprintf("ledger %s was deleted and created again: it is no longer known which checkpoints are committed. "+
		"Continuing from checkpoint %d, the newest in the store, repeats nothing, "+
		"but can lose the results of checkpoints that were in "+
		"progress when the job last ended", e.Topic, e.Newest)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *LostLedgerError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss: Consent and Others, separated by commas. With it, the
// newest checkpoint is assumed to be committed.
func (e *LostLedgerError) Loss() string {
	return strings.Join(append([]string{e.Consent}, e.Others...), ",")
}
