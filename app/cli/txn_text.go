package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/spans"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
)

// This file builds and prints the report of the weir txn commands.

// txnReport describes a job's transactions, as --output json prints them.
type txnReport struct {
	Job string `json:"job"`
	// Committed is the last committed checkpoint, 0 where there is none.
	Committed record.CheckpointID `json:"committed_checkpoint"`
	Open      int                 `json:"open"`
	// StoreError is why the prepared checkpoints are unknown. LedgerError is why the committed ones
	// are unknown too.
	StoreError   string    `json:"store_error,omitempty"`
	LedgerError  string    `json:"ledger_error,omitempty"`
	Transactions []txnLine `json:"transactions"`
	// Ended are the transactions that the command has ended, as they were before.
	Ended []txnLine `json:"ended,omitempty"`
}

// txnLine is one transactional id.
type txnLine struct {
	TransactionalID string    `json:"transactional_id"`
	State           string    `json:"state"`
	ProducerID      int64     `json:"producer_id"`
	Epoch           int16     `json:"epoch"`
	Started         time.Time `json:"started,omitzero"`
	AgeSeconds      float64   `json:"age_seconds"`
	TimeoutSeconds  float64   `json:"timeout_seconds"`
	Partitions      []string  `json:"partitions"`
	// Prepared is the checkpoint that a commit of this transaction would complete. It is 0 if no
	// prepared checkpoint is known for it. A commit is then not safe.
	Prepared record.CheckpointID `json:"prepared_checkpoint"`
	// Outcome of a transaction that the command has ended: committed or aborted.
	Outcome string `json:"outcome,omitempty"`
	// parts has the same partitions as Partitions, for the text output.
	parts []kafka.TopicPartition
}

// newTxnLine describes t. The age of an open transaction is measured at the time now.
func newTxnLine(t sidecar.JobTransaction, now time.Time) txnLine {
	line := txnLine{
		TransactionalID: t.TransactionalID, State: t.State, ProducerID: t.Identity.ProducerID, Epoch: t.Identity.Epoch,
		Started: t.Started, TimeoutSeconds: t.Timeout.Seconds(), Prepared: t.Prepared, Partitions: []string{},
		parts: t.Partitions,
	}
	if !t.Started.IsZero() {
		line.AgeSeconds = max(0, now.Sub(t.Started)).Seconds() // the brokers' clock may be ahead
	}
	for _, p := range t.Partitions {
		line.Partitions = append(line.Partitions, p.String())
	}
	slices.Sort(line.Partitions)
	return line
}

// report describes the job's transactions. The parameters list them before and after the command's
// commit or abort. weir txn list changes nothing, and passes nil for the first. A transaction that
// was open before the command counts as committed if its checkpoint is committed by now, and
// otherwise as aborted.
func (t *txnCommand) report(before, after *sidecar.TransactionList) txnReport {
	now := time.Now()
	r := txnReport{Job: t.conf.Job, Committed: after.Committed, Open: len(after.Open()), Transactions: []txnLine{}}
	for _, x := range after.Transactions {
		r.Transactions = append(r.Transactions, newTxnLine(x, now))
	}
	if after.StoreErr != nil {
		r.StoreError = after.StoreErr.Error()
	}
	if after.LedgerErr != nil {
		r.LedgerError = after.LedgerErr.Error()
	}
	if before == nil {
		return r
	}
	for _, x := range before.Open() {
		line := newTxnLine(x, now)
		line.Outcome = "aborted"
		if x.Prepared > 0 && x.Prepared <= after.Committed {
			line.Outcome = "committed"
		}
		r.Ended = append(r.Ended, line)
	}
	return r
}

// show prints the result of report in the form that --output selects.
func (t *txnCommand) show(before, after *sidecar.TransactionList) error {
	r := t.report(before, after)
	if *t.output == "json" {
		return writeJSON(t.out, r)
	}
	var b strings.Builder
	if err := r.write(&b, commandLine(append([]string{t.file}, t.given...))); err != nil {
		return err
	}
	_, err := io.WriteString(t.out, b.String())
	return err
}

// write prints the report for people. file has the pipeline file and the setting flags, for the
// suggested commands.
func (r *txnReport) write(b *strings.Builder, file string) error {
	for _, x := range r.Ended {
		fmt.Fprintf(b, "%s: %s%s\n", x.Outcome, x.name(), x.completes())
	}
	committed := "no checkpoint is committed"
	if r.Committed > 0 {
		committed = fmt.Sprintf("checkpoint %d is committed", r.Committed)
	} else if r.LedgerError != "" {
		committed = "which checkpoint is committed is not known"
	}
	fmt.Fprintf(b, "job %s: %s open, %s\n\n", r.Job, orNo(r.Open, "transaction"), committed)
	rows := [][]string{{"TRANSACTIONAL ID", "STATE", "PRODUCER", "EPOCH", "AGE", "TIMEOUT", "CHECKPOINT", "PARTITIONS"}}
	for _, x := range r.Transactions {
		rows = append(rows, x.row())
	}
	if err := render.Table(b, rows); err != nil {
		return err
	}
	if r.Open > 0 {
		fmt.Fprintf(b, "\n%s\n", r.advice(file))
	}
	return nil
}

// orNo is render.Count, with "no" for zero.
func orNo(n int, what string) string {
	if n == 0 {
		return "no " + what
	}
	return render.Count(n, what)
}

func (x *txnLine) name() string {
	return fmt.Sprintf("%s (producer %d, epoch %d)", x.TransactionalID, x.ProducerID, x.Epoch)
}

// completes returns the end of a line that names the transaction's prepared checkpoint, or "".
func (x *txnLine) completes() string {
	if x.Prepared == 0 {
		return ""
	}
	return fmt.Sprintf(", checkpoint %d", x.Prepared)
}

// row returns the cells of x: ID, state, producer, epoch, age, timeout, checkpoint and partitions.
func (x *txnLine) row() []string {
	row := []string{x.TransactionalID, x.State, "-", "-", "-", "-", "-", ranges(x.parts)}
	// An ID that the brokers do not know has no timeout, and no producer either.
	if x.TimeoutSeconds > 0 {
		row[2], row[3] = strconv.FormatInt(x.ProducerID, 10), strconv.Itoa(int(x.Epoch))
		row[5] = duration.Format(seconds(x.TimeoutSeconds))
	}
	if !x.Started.IsZero() {
		row[4] = duration.Format(seconds(x.AgeSeconds).Round(100 * time.Millisecond))
	}
	if x.Prepared > 0 {
		row[6] = fmt.Sprintf("%d prepared", x.Prepared)
	}
	return row
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// advice says how the open transactions can be ended: by a commit if one has a prepared checkpoint,
// and otherwise by an abort.
func (r *txnReport) advice(file string) string {
	for _, x := range r.Transactions {
		if x.Prepared > 0 {
			return fmt.Sprintf("A start of the job resolves this, and so does weir txn commit %s: "+
				"it completes checkpoint %d.", file, x.Prepared)
		}
	}
	text := "A running job has transactions open. Where none runs, its start ends them, and so does weir txn abort " +
		file + "."
	if doubt := cmp.Or(r.StoreError, r.LedgerError); doubt != "" {
		text += "\nWhether a checkpoint is prepared is not known: " + doubt
	}
	return text
}

// ranges lists partitions by topic: "counts 0-3, other 1 5".
func ranges(parts []kafka.TopicPartition) string {
	if len(parts) == 0 {
		return "-"
	}
	byTopic := map[string][]int32{}
	var topics []string
	for _, p := range parts {
		if byTopic[p.Topic] == nil {
			topics = append(topics, p.Topic)
		}
		byTopic[p.Topic] = append(byTopic[p.Topic], p.Partition)
	}
	slices.Sort(topics)
	for i, t := range topics {
		topics[i] = t + " " + spans.Text(byTopic[t])
	}
	return strings.Join(topics, ", ")
}
