package managed

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/internal/provider"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

const requestAdvice = "set kafka.max_request_bytes (max.request.size) to its limit"

// weir runs a command to its end, and returns all that it has printed.
func (s *service) weir(args ...string) string {
	p := process.Start(s.t, io.Discard, args...)
	p.Wait()
	return p.Stdout.String() + p.Stderr.String()
}

func TestTheStatusNamesAResultAboveTheBrokersLimit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newService(t, provider.Rules{ProduceBytes: 400_000})
		s.send(1, 500_000)
		s.run()
		time.Sleep(15 * time.Second)

		v, text := s.verdict(), s.weir("status", "--address", s.listen)
		if v.Kind != jobstatus.VerdictNotCommitting || !strings.Contains(v.Findings[0].Text, requestAdvice) ||
			strings.Contains(text, "aligning") {
			t.Errorf("the verdict is %+v, and the status is:\n%s", v, text)
		}
	})
}

// The test follows the advice of the command.
func TestARedriveNamesARecordAboveTheBrokersLimit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newService(t, provider.Rules{})
		s.options = ", 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'bad'"
		noise := make([]byte, 500_000) // the command compresses its records
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		s.kafka.Produce("events", kafkatest.Record{Value: noise})
		s.send(1, 1)
		job := s.run()
		s.awaitCopies(job, 10*time.Second)
		job.Stop()

		s.Change(func(r *provider.Rules) { r.ProduceBytes = 400_000 })
		if text := s.weir("dlq", "redrive", s.file()); !strings.Contains(text, requestAdvice) {
			t.Errorf("the redrive has printed:\n%s", text)
		}

		s.options += ", 'properties.max.request.size' = '400000'"
		began := time.Now()
		text := s.weir("dlq", "redrive", s.file())
		if !strings.Contains(text, "the uncompressed record exceeds") || time.Since(began) > 10*time.Second {
			t.Errorf("after %v, the redrive has printed:\n%s", time.Since(began), text)
		}
	})
}
