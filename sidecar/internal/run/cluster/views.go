package cluster

import (
	"encoding/json"
	"fmt"
	"reflect"
	"sync"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/control"
)

// Instances send each other their status every second. Such a message is called a view. The large
// parts of a status rarely change, so a view leaves out those that the previous one had.

// statusView is the content of control.Message.View.
type statusView struct {
	jobstatus.Status
	// Unchanged names the parts that are left out, because the previous view on the connection had
	// the same. It requires peer.LevelUnchanged.
	Unchanged []string `json:"unchanged,omitempty"`
}

// largeParts returns the fields of a status that grow with the number of operators, by name.
func largeParts(s *jobstatus.Status) map[string]reflect.Value {
	field := func(pointer any) reflect.Value { return reflect.ValueOf(pointer).Elem() }
	return map[string]reflect.Value{
		"graph": field(&s.Graph), "loads": field(&s.Loads), "operators": field(&s.Operators),
		"states": field(&s.States), "channels": field(&s.Channels),
	}
}

// viewEncoder encodes one status for any number of connections. One goroutine uses it.
type viewEncoder struct {
	status *jobstatus.Status
	// texts caches the results of the method after by its argument, so that connections which last
	// got the same status share one encoding.
	texts map[*jobstatus.Status][]byte
}

func newViewEncoder(s jobstatus.Status) viewEncoder {
	s.CondenseChannels()
	return viewEncoder{&s, map[*jobstatus.Status][]byte{}}
}

// after returns the view for a peer that has the previous status, which may be nil.
func (e viewEncoder) after(previous *jobstatus.Status) ([]byte, error) {
	if text := e.texts[previous]; text != nil {
		return text, nil
	}
	view := statusView{Status: *e.status}
	if previous != nil {
		known := largeParts(previous)
		for name, part := range largeParts(&view.Status) {
			if reflect.DeepEqual(part.Interface(), known[name].Interface()) {
				part.SetZero()
				view.Unchanged = append(view.Unchanged, name)
			}
		}
	}
	text, err := json.Marshal(view)
	e.texts[previous] = text
	return text, err
}

// viewSender sends the views of one connection. Any goroutine may use it.
type viewSender struct {
	// mu guards previous, and keeps the messages in order.
	mu       sync.Mutex
	previous *jobstatus.Status
}

// send passes a status to enqueue, which must not block. level is the peer's protocol level. A peer
// below peer.LevelUnchanged cannot fill in omitted parts, so it always gets the whole status.
func (v *viewSender) send(e viewEncoder, level int, enqueue func(control.Message)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	text, err := e.after(v.previous)
	if err != nil {
		return // the status is best effort
	}
	enqueue(control.Message{View: text})
	if level >= peer.LevelUnchanged {
		v.previous = e.status
	}
}

// decodeView returns the status in a view. previous is the last result on the connection, or nil.
func decodeView(text []byte, previous *jobstatus.Status) (jobstatus.Status, error) {
	var view statusView
	if err := json.Unmarshal(text, &view); err != nil {
		return jobstatus.Status{}, err
	}
	parts := largeParts(&view.Status)
	for _, name := range view.Unchanged {
		part, known := parts[name]
		if !known || previous == nil {
			return jobstatus.Status{}, fmt.Errorf("it lacks the part %.40q, which no earlier status had", name)
		}
		part.Set(largeParts(previous)[name])
	}
	return view.Status, nil
}
