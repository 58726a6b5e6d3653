package dlq

import (
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// unanswered keeps the error of the last produce request, if that got no response. The client repeats
// such a request until it is closed, and then reports no cause.
type unanswered struct{ last atomic.Pointer[error] }

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (u *unanswered) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, request kgo.BrokerE2E) {
	if key == kmsg.Produce.Int16() {
		u.last.Store(new(kafka.ExplainProduce(request.Err(), request.BytesWritten)))
	}
}

// explain adds the kept error to err.
func (u *unanswered) explain(err error) error {
	if last := u.last.Load(); last != nil && *last != nil {
		return fmt.Errorf("%w; the last error was: %w", err, *last)
	}
	return err
}
