package raftcoord

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/broker/rendezvous"
)

// Group is where ephemeral instances find each other. *rendezvous.Group implements it.
type Group interface {
	// Run keeps this instance in the group until ctx ends. An error is final.
	Run(ctx context.Context) error
	// Publish sets this instance's metadata. It does not block.
	Publish(metadata []byte)
	View() rendezvous.View
}

// listing is an instance's metadata in the group. Readers ignore unknown fields, so later versions
// may add some.
type listing struct {
	Server  string `json:"server"`
	Address string `json:"address"`
	// Cluster is empty while the server belongs to none.
	Cluster string `json:"cluster,omitempty"`
}

var errListing = errors.New("invalid group metadata")

func (l listing) encode() []byte {
	data, _ := json.Marshal(l) // strings always encode
	return data
}

// decodeListing parses untrusted metadata.
func decodeListing(data []byte) (l listing, err error) {
	if len(data) > rendezvous.MaxMetadata {
		return listing{}, fmt.Errorf("%w: %d bytes, at most %d", errListing, len(data), rendezvous.MaxMetadata)
	}
	if err := json.Unmarshal(data, &l); err != nil {
		return listing{}, fmt.Errorf("%w: %w", errListing, err)
	}
	instance, incarnation, _ := strings.Cut(l.Server, "/")
	switch {
	case !isName(instance) || !isName(incarnation):
		return listing{}, fmt.Errorf("%w: server %q", errListing, l.Server)
	case !isHostPort(l.Address):
		return listing{}, fmt.Errorf("%w: address %q", errListing, l.Address)
	case l.Cluster != "" && !isName(l.Cluster):
		return listing{}, fmt.Errorf("%w: cluster %q", errListing, l.Cluster)
	}
	return l, nil
}

// isHostPort reports whether address is a host name or an IP address, and a port. It refuses port 0
// and addresses such as 0.0.0.0, which name no particular peer.
func isHostPort(address string) bool {
	host, port, err := net.SplitHostPort(address)
	number, bad := strconv.ParseUint(port, 10, 16)
	ip := net.ParseIP(host)
	return err == nil && bad == nil && number > 0 && !ip.IsUnspecified() && (ip != nil || isName(host))
}

// roster holds the valid listings of a group, with that of the group's leader first. If the group's
// leader has no valid listing, the first member that has one counts as the leader.
type roster struct {
	listings []listing
	// connected is true if this process has joined the group, and no request has failed since. stable
	// is true if the listings are also those of the group's current generation.
	connected, stable bool
}

// newRoster also returns the error of the last invalid listing, which it omits.
func newRoster(v rendezvous.View) (r roster, invalid error) {
	r = roster{connected: v.Connected, stable: v.Stable}
	for _, data := range v.Members {
		if l, err := decodeListing(data); err == nil {
			r.listings = append(r.listings, l)
		} else {
			invalid = err
		}
	}
	return r, invalid
}

// mayBootstrap reports whether server leads the group and no member belongs to a cluster.
func (r roster) mayBootstrap(server raft.ServerID) bool {
	return r.stable && len(r.listings) > 0 && r.listings[0].Server == string(server) &&
		!slices.ContainsFunc(r.listings, func(l listing) bool { return l.Cluster != "" })
}

// lists reports whether server is a member of the group.
func (r roster) lists(server raft.ServerID) bool {
	return slices.ContainsFunc(r.listings, func(l listing) bool { return l.Server == string(server) })
}

// lacksQuorum reports whether at most half of the voters in servers, a Raft configuration, are
// members of the group. It reports false while this process is not connected to the group, because
// the roster may then be out of date.
func (r roster) lacksQuorum(servers []raft.Server) bool {
	voters, present := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if r.lists(s.ID) {
			present++
		}
	}
	return r.connected && 2*present <= voters
}

// addresses returns up to maxAsking addresses of the members that match. Those of older clusters
// come first, and those without a cluster last.
func (r roster) addresses(match func(listing) bool) (addresses []string) {
	listings := slices.Clone(r.listings)
	const last = "~" // sorts after all names
	slices.SortStableFunc(listings, func(a, b listing) int {
		return strings.Compare(cmp.Or(a.Cluster, last), cmp.Or(b.Cluster, last))
	})
	for _, l := range listings {
		if match(l) && len(addresses) < maxAsking && !slices.Contains(addresses, l.Address) {
			addresses = append(addresses, l.Address)
		}
	}
	return addresses
}

// newClusterID returns an ID that sorts after those of clusters that were formed earlier. A wrong
// clock changes only which of two clusters survives a merge.
func newClusterID(now time.Time) string { return fmt.Sprintf("%012x%s", now.UnixMilli(), newID()[:8]) }
