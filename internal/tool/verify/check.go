package verify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Topics names the input topic, and the topic of each Branch. An empty name leaves a branch out.
type Topics struct {
	Input                                       string
	Passed, ByUser, ByPage, DeadLetters, Ledger string
}

func (t Topics) branches() map[string]Branch {
	out := map[string]Branch{}
	for b, name := range map[Branch]string{
		Passed: t.Passed, ByUser: t.ByUser, ByPage: t.ByPage, DeadLetters: t.DeadLetters, Ledger: t.Ledger,
	} {
		if name != "" {
			out[name] = b
		}
	}
	return out
}

// Checker reads the topics of a job and verifies them while they grow. One goroutine uses it.
type Checker struct {
	brokers  []string
	conf     *sarama.Config
	branches map[string]Branch
	input    *Tail
	output   *Tail
	verifier *Verifier
	// waiting holds outputs that are not judged yet, since the first of them comes from an input that is not read yet.
	waiting []Batch
	// ledger is the offset after the last committed record of the ledger.
	ledger int64
	// OnPoll is called after each Poll, to show how far the check is. It may be nil.
	OnPoll func(Progress)
}

// Progress is how far a check is.
type Progress struct {
	// Input counts the records read from the input. Effects counts the effects that were seen, and
	// Outstanding those that are still to come. Wrong is the sum of the Verdict fields Duplicated,
	// Disordered, Invented, Wrong and Torn so far.
	Input, Effects, Outstanding, Wrong int64
	// Transactions counts the committed transactions, and Ledger is the offset after the last
	// committed record of the ledger.
	Transactions, Ledger int64
}

// NewChecker connects to the cluster. All topics must exist.
func NewChecker(brokers []string, conf *sarama.Config, t Topics) (*Checker, error) {
	c := &Checker{brokers: brokers, conf: conf, branches: t.branches()}
	var names []string
	var of []Branch
	for name, b := range c.branches {
		names, of = append(names, name), append(of, b)
	}
	c.verifier = NewVerifier(of...)
	c.verifier.Topic = t.Input
	var err error
	if c.input, err = NewTail(brokers, conf, t.Input); err != nil {
		return nil, err
	}
	if c.output, err = NewTail(brokers, conf, names...); err != nil {
		return nil, errors.Join(err, c.input.Close())
	}
	return c, nil
}

// Unaligned makes the check tolerate unaligned checkpoints; see Verifier.Unaligned. Call it before
// the first Poll.
func (c *Checker) Unaligned() { c.verifier.Unaligned = true }

// Close ends the connections.
func (c *Checker) Close() error { return errors.Join(c.input.Close(), c.output.Close()) }

// Reconnect replaces the connections and continues at the same offsets, as a restarted consumer
// would.
func (c *Checker) Reconnect() error {
	return errors.Join(c.input.Reconnect(c.brokers, c.conf), c.output.Reconnect(c.brokers, c.conf))
}

// Poll reads the available records. It reads the input last, so that the inputs of the outputs are
// usually known. If the input's broker is down, or is a new leader that lags, the outputs wait for
// a later poll.
func (c *Checker) Poll(ctx context.Context) error {
	outputs, err := c.output.Poll(ctx)
	if err != nil {
		return err
	}
	c.waiting = append(c.waiting, outputs...)
	inputs, err := c.input.Poll(ctx)
	if err != nil {
		return err
	}
	for _, b := range inputs {
		for _, r := range b.Records {
			c.verifier.Input(b.Partition, b.FirstOffset+r.OffsetDelta, r.Value)
		}
	}
	c.judge(false)
	if c.OnPoll != nil {
		v := &c.verifier.verdict
		c.OnPoll(Progress{Input: v.Input, Effects: v.Effects, Outstanding: c.verifier.Outstanding(),
			Wrong:        v.Duplicated + v.Disordered + v.Invented + v.Wrong + v.Torn,
			Transactions: int64(len(c.verifier.txns)), Ledger: c.ledger})
	}
	return nil
}

// judge passes the waiting outputs to the verifier, and stops at the first whose input is unknown.
// If complete is true, it counts such outputs as invented instead.
func (c *Checker) judge(complete bool) {
	for len(c.waiting) > 0 {
		b := &c.waiting[0]
		for i, r := range b.Records {
			branch := c.branches[b.Topic]
			if branch == Ledger {
				c.ledger = b.FirstOffset + r.OffsetDelta + 1
			}
			if c.verifier.Output(branch, b.Partition, b.Txn, r.Key, r.Value) {
				continue
			}
			if !complete {
				b.Records = b.Records[i:]
				return
			}
			c.verifier.Invented(branch, r.Value)
		}
		c.waiting = c.waiting[1:]
	}
}

// Follow polls until ctx ends, which is no error.
func (c *Checker) Follow(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := c.Poll(ctx); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// Drain polls until nothing is outstanding and every last stable offset has met its high watermark,
// or until ctx ends, and returns the verdict. Nothing may write to the input topic any more. An
// error means that ctx ended first, or that a poll failed. The verdict then tells what is missing.
func (c *Checker) Drain(ctx context.Context) (Verdict, error) {
	start := time.Now()
	for {
		// Brokers are asked one after the other, so the poll that brings the last results may have been
		// too early for their witness. One more poll must therefore follow it.
		complete := c.verifier.Outstanding() <= 0
		if err := c.Poll(ctx); err != nil {
			return c.Verdict(), fmt.Errorf("not drained after %v, %d effects outstanding, a transaction open for %v: %w",
				duration.Format(time.Since(start).Round(time.Second)), c.verifier.Outstanding(),
				duration.Format(c.output.OpenFor().Round(time.Second)), err)
		}
		if complete && c.input.Drained() && c.output.Drained() && len(c.waiting) == 0 && c.verifier.Outstanding() <= 0 {
			return c.Verdict(), nil
		}
	}
}

// Verdict judges what has been read so far. Outputs from an input that is not among it count as invented.
func (c *Checker) Verdict() Verdict {
	c.judge(true)
	v := c.verifier.Verdict()
	v.LongestOpen = c.output.LongestOpen
	return v
}
