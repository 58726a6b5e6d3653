package failure

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/txsink"
)

// RemoteError is an error of another instance.
type RemoteError struct{ Fault control.Fault }

// Error names the instance.
func (e *RemoteError) Error() string {
	return fmt.Sprintf("instance %s: %s", e.Fault.Instance, e.Fault.Text)
}

// Redacted implements redact.Redacter: it returns the message without the contents of records.
func (e *RemoteError) Redacted() string {
	return fmt.Sprintf("instance %s: %s", e.Fault.Instance, e.Fault.Redacted)
}

// OperatorDecides reports whether an administrator must act.
func (e *RemoteError) OperatorDecides() bool { return e.Fault.Decides }

// Loss returns the value of --accept-loss that overrides the error, or "".
func (e *RemoteError) Loss() string { return e.Fault.Loss }

// Option returns the option of weir run that overrides the error, or "".
func (e *RemoteError) Option() string { return e.Fault.Option }

// ToFault converts an error of the given instance into the form that is sent to other instances. An
// error that came from another instance is passed on unchanged.
func ToFault(instance string, err error) control.Fault {
	if remote := (*RemoteError)(nil); errors.As(err, &remote) {
		return remote.Fault
	}
	f := control.Fault{
		Instance: instance, Text: err.Error(), Cause: string(CauseOf(err)), Decides: NeedsIntervention(err),
		Fenced:   txsink.MayBeFenced(err),
		Redacted: redact.Error(err),
	}
	var loss interface{ Loss() string }
	if errors.As(err, &loss) {
		f.Loss = loss.Loss()
	}
	var option interface{ Option() string }
	if errors.As(err, &option) {
		f.Option = option.Option()
	}
	if bad, ok := errors.AsType[*task.RecordError](err); ok {
		f.Record = control.FailedRecord{Source: bad.Source, Topic: bad.Topic, Partition: bad.Partition, Offset: bad.Offset}
		f.Merged = bad.Merged
	}
	if link := (*LinkError)(nil); errors.As(err, &link) {
		f.Unlinked = link.Instance
	}
	return f
}

// SlowMemberError means that a single instance delayed a checkpoint until it timed out.
type SlowMemberError struct {
	Instance string
	Cause    error
}

// Error names the instance, whose own log says more.
func (e *SlowMemberError) Error() string {
	return fmt.Sprintf("%v; all of these subtasks run on instance %s, whose log may show the cause", e.Cause, e.Instance)
}

// Unwrap returns the cause.
func (e *SlowMemberError) Unwrap() error { return e.Cause }

// LostMemberError says that an instance that took part in an attempt is gone.
type LostMemberError struct {
	Instance string
	Cause    error
}

// Error names the instance and says how that was noticed.
func (e *LostMemberError) Error() string {
	return fmt.Sprintf("instance %s is lost: %v; the other instances continue", e.Instance, e.Cause)
}

// Unwrap returns how it was noticed.
func (e *LostMemberError) Unwrap() error { return e.Cause }

// LinkError says that there is no connection to another instance of an attempt.
type LinkError struct {
	Instance string
	Cause    error
}

// Error names the instance.
func (e *LinkError) Error() string {
	return fmt.Sprintf("no connection to instance %s: %v", e.Instance, e.Cause)
}

// Unwrap returns the cause.
func (e *LinkError) Unwrap() error { return e.Cause }

// OtherPipelineError says that an instance's pipeline is not that of the coordinator.
type OtherPipelineError struct{ Instance string }

// Error names the instance and the fix.
func (e *OtherPipelineError) Error() string {
	return fmt.Sprintf("instance %s has a different pipeline than the coordinator: "+
		"all instances of a job must run the same file and version", e.Instance)
}

// OtherKafkaError says that this instance and the coordinator connect to different Kafka clusters.
type OtherKafkaError struct {
	// Own and Coordinator identify the Kafka clusters of this instance and of the coordinator.
	Own, Coordinator string
	// Section is the entry of kafka_clusters, or "" for the section kafka.
	Section string
}

// Error names both clusters.
func (e *OtherKafkaError) Error() string {
	return fmt.Sprintf("%s.brokers leads to Kafka cluster %s here and to %s at the coordinator: "+
		"configure the same brokers on all instances of the job",
		cmp.Or(e.Section, "kafka"), e.Own, e.Coordinator)
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *OtherKafkaError) OperatorDecides() bool { return true }

// OtherStoreError says that this instance and the coordinator use different checkpoint stores.
type OtherStoreError struct {
	// Store is that of this instance.
	Store string
}

// Error says what is needed.
func (e *OtherStoreError) Error() string {
	return fmt.Sprintf("checkpoint.store: %s is not the store that the coordinator uses. It may be a local directory, "+
		"whose state would be lost with this instance: use one store for all instances, a shared directory or a bucket",
		e.Store)
}

// OtherSavepointError means that the coordinator and another instance were started with different
// savepoints. The one restored would depend on the leader election.
type OtherSavepointError struct {
	Instance string
	// Told is the savepoint of the instance, Savepoint that of the coordinator; "" for none.
	Told, Savepoint string
}

// Error names the instance and the fix.
func (e *OtherSavepointError) Error() string {
	return fmt.Sprintf("instance %s was started from savepoint %q and the coordinator from %q: "+
		"start all instances with the same --from-savepoint", e.Instance, e.Told, e.Savepoint)
}
