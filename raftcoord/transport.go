package raftcoord

import (
	"io"

	"github.com/hashicorp/raft"
)

// leaderTransport observes the requests that a leader sends to its followers.
type leaderTransport struct {
	*raft.NetworkTransport
	// contact learns of each response. Raft itself observes only a response that follows a failure
	// under the same leader.
	contact *contact
	moves   *moveGate
	pulse   *pulse
	stream  *stream
}

// AppendEntries implements raft.Transport.
func (t leaderTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	send := func() error {
		err := t.NetworkTransport.AppendEntries(id, to, req, resp)
		if err == nil {
			t.contact.answered(id)
		}
		return err
	}
	if req.PrevLogEntry == 0 && len(req.Entries) == 0 { // a heartbeat, which has a goroutine of its own
		t.pulse.await(id, t.stream)
		return send()
	}
	return t.moves.replicate(id, to, send)
}

// InstallSnapshot implements raft.Transport.
func (t leaderTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	return t.moves.replicate(id, to, func() error { return t.NetworkTransport.InstallSnapshot(id, to, req, resp, data) })
}
