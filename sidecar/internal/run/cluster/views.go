package cluster

import (
	"encoding/json"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/control"
)

// Instances send each other their status every second. Such a message is called a view. The large
// parts of a status rarely change, so a view leaves out those that the previous one had.
//
// The status of the whole job grows with the number of instances, and so does the number of its
// receivers. The coordinator therefore sends only a brief (jobstatus.Status.Brief), and the whole
// status when a follower requests it. jobview.go has the follower's side.

// viewKind tells the purpose of a view.
type viewKind string

const (
	viewWhole viewKind = ""
	viewBrief viewKind = "brief"
	// A viewRequest has no status. Its viewReply has the one from which the last brief was made.
	viewRequest viewKind = "request"
	viewReply   viewKind = "reply"
)

// statusView is the content of control.Message.View.
type statusView struct {
	jobstatus.Status
	Kind viewKind `json:"view_kind,omitempty"`
	// Unchanged names the parts that are left out, because the previous view on the connection had
	// the same. Briefs build only on briefs, and the others on each other.
	Unchanged []string `json:"unchanged,omitempty"`
}

// largeParts returns, by name, the fields of a status that a view of the given kind may leave out.
func largeParts(s *jobstatus.Status, kind viewKind) map[string]reflect.Value {
	field := func(pointer any) reflect.Value { return reflect.ValueOf(pointer).Elem() }
	if kind == viewBrief {
		return map[string]reflect.Value{
			"members": field(&s.Members), "subtasks": field(&s.Subtasks), "inputs": field(&s.Inputs),
		}
	}
	return map[string]reflect.Value{
		"graph": field(&s.Graph), "loads": field(&s.Loads), "operators": field(&s.Operators),
		"states": field(&s.States), "channels": field(&s.Channels),
	}
}

// viewEncoder encodes one status for any number of connections. One goroutine uses it.
type viewEncoder struct {
	kind   viewKind
	status *jobstatus.Status
	// texts caches the results of the method after by its argument, so that connections which last
	// got the same status share one encoding.
	texts map[*jobstatus.Status][]byte
}

func newViewEncoder(kind viewKind, s jobstatus.Status) viewEncoder {
	s.CondenseChannels()
	return viewEncoder{kind, &s, map[*jobstatus.Status][]byte{}}
}

// after returns the view for a peer that has the previous status, which may be nil.
func (e viewEncoder) after(previous *jobstatus.Status) ([]byte, error) {
	if text := e.texts[previous]; text != nil {
		return text, nil
	}
	view := statusView{Status: *e.status, Kind: e.kind}
	if previous != nil {
		known := largeParts(previous, e.kind)
		for name, part := range largeParts(&view.Status, e.kind) {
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

// viewHistory has the statuses on which the next views of one direction of a connection build.
type viewHistory struct{ whole, brief *jobstatus.Status }

// of returns the field for views of the given kind.
func (h *viewHistory) of(kind viewKind) **jobstatus.Status {
	if kind == viewBrief {
		return &h.brief
	}
	return &h.whole
}

// decode returns a view with the parts that it has left out. The caller must not modify their elements.
func (h *viewHistory) decode(text []byte) (statusView, error) {
	var view statusView
	if err := json.Unmarshal(text, &view); err != nil || view.Kind == viewRequest {
		return view, err
	}
	previous, parts := h.of(view.Kind), largeParts(&view.Status, view.Kind)
	for _, name := range view.Unchanged {
		part, known := parts[name]
		if !known || *previous == nil {
			return statusView{}, fmt.Errorf("it lacks the part %.40q, which no earlier status had", name)
		}
		part.Set(largeParts(*previous, view.Kind)[name])
	}
	*previous = new(view.Status)
	return view, nil
}

// viewSender sends the views of one connection. Any goroutine may use it.
type viewSender struct {
	// enqueue sends a message, and must not block.
	enqueue func(control.Message)
	// mu also keeps the messages in order.
	mu struct {
		sync.Mutex
		sent viewHistory
		// withheld is the status from which the last brief was made, or nil.
		withheld *jobstatus.Status
	}
}

// send sends a whole status.
func (v *viewSender) send(e viewEncoder) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sendLocked(e)
}

// share sends the brief of a job's status, and keeps the whole one for a request.
func (v *viewSender) share(whole, brief viewEncoder) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.mu.withheld = whole.status
	v.sendLocked(brief)
}

// reply answers a viewRequest.
func (v *viewSender) reply() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.mu.withheld == nil {
		return
	}
	s := *v.mu.withheld
	s.Time = time.Now() // the receiver compares its clock with it
	v.sendLocked(newViewEncoder(viewReply, s))
}

func (v *viewSender) sendLocked(e viewEncoder) {
	previous := v.mu.sent.of(e.kind)
	text, err := e.after(*previous)
	if err != nil {
		return // the status is best effort
	}
	v.enqueue(control.Message{View: text})
	*previous = e.status
}
