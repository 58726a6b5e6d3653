package serve

import (
	"fmt"

	"github.com/weirstream/weir/admin"
)

// This file describes the views for GET /api/v1/views, for the metrics, and for the job's warnings.

// description is a view in the list of all views. Open is true if a row may have other fields besides
// Columns. Loaded is the share of the topic's offsets that the latest load has read, from 0 to 1.
type description struct {
	Name    string     `json:"name"`
	Aliases []string   `json:"aliases"`
	Topic   string     `json:"topic"`
	Key     []string   `json:"key"`
	Columns []column   `json:"columns"`
	Open    bool       `json:"open,omitempty"`
	Indexes [][]string `json:"indexes"`

	State      string  `json:"state"`
	Loaded     float64 `json:"loaded"`
	Checkpoint int64   `json:"checkpoint,omitempty"`
	AgeMillis  *int64  `json:"age_ms,omitempty"`
	Error      string  `json:"error,omitempty"`
	Warning    string  `json:"warning,omitempty"`
}

type column struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

func (s *Server) describe() map[string][]description {
	list := []description{}
	for _, v := range s.views {
		d := s.describeView(v)
		if !s.opts.ExactlyOnce {
			d.State, d.Error = "failed", needsExactlyOnce
		}
		list = append(list, d)
	}
	return map[string][]description{"views": list}
}

// describeView returns the definition and the state of a view. The state is idle until its follower
// has started. A view with a version is ready, even if it has an error and does not advance.
func (s *Server) describeView(v *view) description {
	def, state := v.Schema.View, v.State()
	d := description{
		Name: def.Name, Aliases: append([]string{}, def.Aliases...), Topic: def.Topic, Key: v.Schema.Key.Names,
		Open: def.Open, Indexes: append([][]string{}, def.Indexes...), State: "idle", Loaded: state.Loaded,
	}
	for _, c := range def.Columns {
		d.Columns = append(d.Columns, column{c.Name, c.Type})
	}
	if state.Err != nil {
		d.Error = state.Err.Error()
	}

	switch version := state.Version; {
	case version != nil:
		d.State, d.Warning = "ready", version.Incomplete
		d.Checkpoint, d.AgeMillis = int64(version.Checkpoint), new(s.age(v, version).Milliseconds())
	case state.Failed:
		d.State = "failed"
	case v.started.Load():
		d.State = "loading"
	}
	return d
}

// Stats implements admin.ViewServer.
func (s *Server) Stats() (list []admin.ViewStats) {
	for _, v := range s.views {
		if !v.started.Load() {
			continue
		}
		stats := admin.ViewStats{
			View: v.name(), Reads: v.reads.Load(), Refusals: v.refusals.Load(), Streams: v.streams.Load(),
		}
		if version := v.State().Version; version != nil {
			stats.Ready, stats.Age = true, version.Age()
		}
		list = append(list, stats)
	}
	return list
}

// Warnings returns the problems of the views, for the job's status. The texts contain no data from
// records.
func (s *Server) Warnings() (list []string) {
	for _, v := range s.views {
		list = append(list, v.Warnings()...)
		state := v.State()
		if state.Failed {
			list = append(list, fmt.Sprintf("view %s does not advance: %v", v.name(), state.Err))
		}
		if state.Version != nil && state.Version.Incomplete != "" {
			list = append(list, fmt.Sprintf("view %s is incomplete: %s", v.name(), state.Version.Incomplete))
		}
	}
	return list
}
