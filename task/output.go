package task

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file writes results to the sink, and deals with the records that a topic refuses.

// write hands the results of a chain to an output, unless a repair holds them back. It first gives
// their headers and timestamps the form that consumers should see.
func (s *Subtask) write(chain, output int, records []record.Record) (err error) {
	// A refused record causes a nested call for its dead letter, which must not reuse the buffer.
	buffer := s.visible
	s.visible = nil
	defer func() { s.visible = slices.Delete(buffer, 0, len(buffer)) }()

	records = record.WithPublicHeaders(records)
	records = record.WithVisibleTimestamps(records, &buffer)
	if s.correction != nil {
		if records, err = s.correction.Admit(output, records); err != nil {
			return err
		}
	}
	return s.send(chain, output, records, func(int, *record.Record) {})
}

// send passes records to the sink. If the output's topic refuses a record, send calls note with it,
// which a repair uses to learn of the refusal, and then applies on_error. The other records keep
// their order.
//
// A spare key is a key that is written only if the topic requires keys (topology.SpareKeySide).
// send first omits spare keys. If the topic then refuses a record for its missing key, send writes
// that record and the remaining ones with their keys.
func (s *Subtask) send(chain, output int, records []record.Record, note func(int, *record.Record)) error {
	omitsKeys := hasSpareKeys(records)
	for len(records) > 0 {
		err := s.toSink(output, records, omitsKeys)
		if err == nil {
			s.stats.RecordsOut.Add(int64(len(records)))
			return nil
		}
		var refused *record.RefusedError
		if !errors.As(err, &refused) {
			return err
		}
		s.stats.RecordsOut.Add(int64(refused.Index))

		if omitsKeys && refused.Reason == record.RefusedKey { // the topic is compacted
			omitsKeys = false
			records = records[refused.Index:]
			continue
		}
		note(output, &records[refused.Index])
		if err := s.refused(chain, output, &records[refused.Index], refused); err != nil {
			return err
		}
		records = records[refused.Index+1:]
	}
	return nil
}

func hasSpareKeys(records []record.Record) bool {
	for i := range records {
		if records[i].Side == topology.SpareKeySide {
			return true
		}
	}
	return false
}

// toSink writes records, and leaves out their spare keys if omitsKeys is true. It does not change them.
func (s *Subtask) toSink(output int, records []record.Record, omitsKeys bool) error {
	if !omitsKeys {
		return s.opts.Sink.Write(output, records)
	}

	s.keyless = append(s.keyless[:0], records...)
	defer clear(s.keyless)
	for i := range s.keyless {
		if r := &s.keyless[i]; r.Side == topology.SpareKeySide {
			r.Key = nil
			r.Side = 0
		}
	}
	return s.opts.Sink.Write(output, s.keyless)
}

// refused applies on_error to one record that an output does not take. If the record is itself a
// dead letter, it is changed to fit instead.
func (s *Subtask) refused(chain, output int, r *record.Record, cause *record.RefusedError) error {
	if s.opts.Plan.Chains[chain].DeadLetters {
		return s.writeFitted(output, *r, cause)
	}
	sink, rejection := s.opts.Plan.Outputs[output].Rejection(chain, r.Source)
	countError(s.stats.Notices.Of(sink), rejection.Policy, rejectedRecord{s.opts.Plan, sink, r, cause})
	return s.applyPolicy(chain, sink, rejection, r, cause)
}

// writeFitted changes a dead letter until its topic takes it. There is no further place to send it.
func (s *Subtask) writeFitted(output int, letter record.Record, cause *record.RefusedError) error {
	for topology.FitDeadLetter(&letter, cause.Reason, time.Now()) {
		err := s.opts.Sink.Write(output, []record.Record{letter})
		if !errors.As(err, &cause) {
			s.stats.RecordsOut.Add(1)
			return err
		}
	}
	return recordError(s.opts.Plan, s.opts.Plan.Outputs[output].Name, &letter,
		fmt.Errorf("%w: %w", errDeadLetterRefused, cause))
}

var errDeadLetterRefused = errors.New("its dead letter cannot be written")
