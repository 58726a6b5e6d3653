package rendezvous

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// protocolType distinguishes the group from those of consumers and of Kafka Connect.
	protocolType = "weir"
	// requestTimeout bounds a request, beyond the time that a rebalance may take.
	requestTimeout = 5 * time.Second
	// leaveTimeout bounds LeaveGroup. If the request is lost, the session expires.
	leaveTimeout = time.Second
)

// member sends the requests of the group protocol. The goroutine of Group.Run owns it.
type member struct {
	opts   Options
	client *kgo.Client
	// id is the member ID. It is "" until the broker assigns one, and after the broker has dropped
	// it.
	id string
	// leader is the member ID of the group's leader in generation.
	leader     string
	generation int32
	// joined is true once a JoinGroup has succeeded.
	joined bool
}

// join publishes metadata and returns when the rebalance is complete.
func (m *member) join(ctx context.Context, metadata []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 2*m.opts.Session+requestTimeout)
	defer cancel()
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID, req.ProtocolType = m.opts.Name, m.id, protocolType
	req.SessionTimeoutMillis = int32(m.opts.Session.Milliseconds())
	req.RebalanceTimeoutMillis = req.SessionTimeoutMillis
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: m.opts.Job, Metadata: metadata}}
	resp, err := req.RequestWith(ctx, m.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	// A broker answers a first join with MEMBER_ID_REQUIRED and the ID to join again with
	// (KIP-394).
	if err == nil || errors.Is(err, kerr.MemberIDRequired) {
		m.id = resp.MemberID
	}
	if err != nil {
		return fmt.Errorf("JoinGroup: %w", err)
	}
	m.leader, m.generation, m.joined = resp.LeaderID, resp.Generation, true
	return m.sync(ctx, resp)
}

// sync completes a rebalance. Only the leader's response lists members.
func (m *member) sync(ctx context.Context, joined *kmsg.JoinGroupResponse) error {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation = m.opts.Name, m.id, m.generation
	req.ProtocolType, req.Protocol = kmsg.StringPtr(protocolType), &m.opts.Job
	for _, other := range joined.Members {
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: other.MemberID})
	}
	resp, err := req.RequestWith(ctx, m.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("SyncGroup: %w", err)
	}
	return nil
}

func (m *member) heartbeat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = m.opts.Name, m.id, m.generation
	resp, err := req.RequestWith(ctx, m.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("Heartbeat: %w", err) //nolint:staticcheck // the name of the request
	}
	return nil
}

// describe returns the metadata of the members. Brokers report it only for a stable group, so any
// other state is returned as REBALANCE_IN_PROGRESS.
func (m *member) describe(ctx context.Context) ([][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{m.opts.Name}
	resp, err := req.RequestWith(ctx, m.client)
	if err == nil && len(resp.Groups) != 1 {
		err = fmt.Errorf("the response describes %d groups", len(resp.Groups))
	}
	if err == nil {
		err = m.checkDescribed(ctx, &resp.Groups[0])
	}
	if err != nil {
		return nil, fmt.Errorf("DescribeGroups: %w", err)
	}
	return metadataOf(resp.Groups[0].Members, m.leader), nil
}

// checkDescribed returns nil if g is a stable group of this job. It returns errForeign if the group
// belongs to another application or job. It returns REBALANCE_IN_PROGRESS, which makes the caller
// join, if the group is rebalancing, empty or unused. A group without a protocol type is missing or
// has never had a classic member, and checkVacant decides whether it is unused.
func (m *member) checkDescribed(ctx context.Context, g *kmsg.DescribeGroupsResponseGroup) error {
	switch err := kerr.ErrorForCode(g.ErrorCode); {
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return err
	case g.ProtocolType == "":
		return cmp.Or[error](m.checkVacant(ctx), kerr.RebalanceInProgress)
	case g.ProtocolType != protocolType:
		// This also holds if the group is empty: after a join, the broker would refuse the
		// consumers of the application that owns it.
		return errForeign
	case g.State != "Stable":
		return kerr.RebalanceInProgress
	case g.Protocol != m.opts.Job:
		return errForeign
	}
	return nil
}

// metadataOf returns a copy of the metadata of at most MaxMembers members, and skips metadata
// larger than MaxMetadata. The metadata of the group's leader comes first, as View.Members
// promises.
func metadataOf(members []kmsg.DescribeGroupsResponseGroupMember, leader string) (all [][]byte) {
	for _, m := range members {
		switch {
		case len(m.ProtocolMetadata) > MaxMetadata:
		case m.MemberID == leader:
			all = slices.Insert(all, 0, bytes.Clone(m.ProtocolMetadata))
		case len(all) < MaxMembers:
			all = append(all, bytes.Clone(m.ProtocolMetadata))
		}
	}
	return all[:min(len(all), MaxMembers)]
}

// leave sends LeaveGroup, so that the others need not wait for this member's session timeout.
func (m *member) leave(ctx context.Context) {
	if m.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = m.opts.Name, m.id
	req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}
	if _, err := req.RequestWith(ctx, m.client); err != nil {
		m.opts.Logger.Debug("could not leave the consumer group of the instances", "group", m.opts.Name, "error", err)
	}
}
