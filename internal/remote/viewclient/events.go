package viewclient

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
)

// The names of the server-sent events.
const (
	resetEvent      = "reset"
	changesEvent    = "changes"
	checkpointEvent = "checkpoint"
)

var errTooLarge = errors.New("the rows of one checkpoint exceed 256 MiB; follow the view with a narrower filter")

// event is a server-sent event.
type event struct {
	name, id string
	data     []byte
}

func (e event) decode(into any) error {
	decoder := json.NewDecoder(bytes.NewReader(e.data))
	decoder.UseNumber()
	if err := decoder.Decode(into); err != nil {
		return fmt.Errorf("the job's event %s cannot be read: %w", e.name, err)
	}
	return nil
}

// rawChange is the JSON of a Change.
type rawChange struct {
	Key []any
	Row json.RawMessage
}

func (e event) changes() ([]rawChange, error) {
	var data struct{ Changes []rawChange }
	err := e.decode(&data)
	return data.Changes, err
}

// stream is a connection with events. It fails if the instance is silent for too long.
type stream struct {
	instance int64
	body     io.ReadCloser
	lines    *bufio.Scanner
	// watchdog calls cancel when it fires. It runs only while the client waits for the instance.
	watchdog *time.Timer
	cancel   context.CancelCauseFunc
}

func (c *Client) openStream(ctx context.Context, r request) (s *stream, err error) {
	err = c.failOver(ctx, r, func(r request) (err error) {
		s, err = c.openStreamOnce(ctx, r)
		return err
	})
	return s, err
}

// openStreamOnce opens a stream at the one instance that r names. A watchdog cancels the request if
// the response, or any later read, takes longer than maxSilence.
func (c *Client) openStreamOnce(ctx context.Context, r request) (*stream, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	watchdog := time.AfterFunc(maxSilence, func() { cancel(fmt.Errorf("no data for %s", maxSilence)) })
	defer watchdog.Stop()
	body, err := c.open(ctx, r, viewhttp.EventStream)
	if err != nil {
		cancel(nil)
		return nil, err
	}

	s := &stream{instance: r.instance, body: body, watchdog: watchdog, cancel: cancel}
	s.lines = bufio.NewScanner(s)
	s.lines.Buffer(nil, maxBytes)
	return s, nil
}

// Read implements io.Reader. The caller's time between two reads does not count as silence.
func (s *stream) Read(p []byte) (int, error) {
	s.watchdog.Reset(maxSilence)
	defer s.watchdog.Stop()
	return s.body.Read(p)
}

func (s *stream) close() {
	s.cancel(nil)
	_ = s.body.Close() // nothing was written
}

// readEvent returns the next whole event, which ends at an empty line. It ignores comments and
// unknown fields. The server has no event that ends a stream, so the end of the input is a
// connectionError.
func readEvent(lines *bufio.Scanner) (e event, _ error) {
	for len(e.data) <= maxBytes && lines.Scan() {
		if len(lines.Bytes()) == 0 && e.data != nil {
			return e, nil
		}
		field, value, _ := bytes.Cut(lines.Bytes(), []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch string(field) {
		case "event":
			e.name = string(value)
		case "id":
			e.id = string(value)
		case "data":
			e.data = append(append(e.data, value...), '\n')
		}
	}

	if len(e.data) > maxBytes || errors.Is(lines.Err(), bufio.ErrTooLong) {
		return event{}, errTooLarge
	}
	return event{}, connectionError{cmp.Or(lines.Err(), io.ErrUnexpectedEOF)}
}
