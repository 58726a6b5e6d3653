package faultproxy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Profile is the highest version of each API that a broker supports. An API without an entry is
// unsupported. A profile emulates only the versions of a product, not its behavior.
type Profile map[kmsg.Key]int16

// Redpanda returns the versions that Redpanda's request handlers declared in December 2024.
func Redpanda() Profile {
	return Profile{
		kmsg.Produce: 7, kmsg.Fetch: 11, kmsg.ListOffsets: 4, kmsg.Metadata: 8, kmsg.OffsetCommit: 8, kmsg.OffsetFetch: 7,
		kmsg.FindCoordinator: 3, kmsg.DescribeGroups: 5, kmsg.ListGroups: 4, kmsg.SASLHandshake: 1, kmsg.ApiVersions: 3,
		kmsg.CreateTopics: 6, kmsg.DeleteTopics: 5, kmsg.InitProducerID: 3, kmsg.OffsetForLeaderEpoch: 4,
		kmsg.AddPartitionsToTxn: 3, kmsg.AddOffsetsToTxn: 1, kmsg.EndTxn: 3, kmsg.TxnOffsetCommit: 3, kmsg.DescribeConfigs: 4,
		kmsg.SASLAuthenticate: 2, kmsg.DescribeProducers: 0, kmsg.DescribeTransactions: 0, kmsg.ListTransactions: 0,
	}
}

// EventHubs returns versions that users of Azure Event Hubs have reported, for a tier without
// transactions. InitProducerId 1 is an assumption.
func EventHubs() Profile {
	return Profile{
		kmsg.Produce: 7, kmsg.Fetch: 6, kmsg.ListOffsets: 2, kmsg.Metadata: 5, kmsg.OffsetCommit: 3, kmsg.OffsetFetch: 3,
		kmsg.FindCoordinator: 1, kmsg.DescribeGroups: 1, kmsg.ListGroups: 1, kmsg.SASLHandshake: 1, kmsg.ApiVersions: 1,
		kmsg.CreateTopics: 2, kmsg.DeleteTopics: 2, kmsg.InitProducerID: 1, kmsg.OffsetForLeaderEpoch: 0,
		kmsg.DescribeConfigs: 2, kmsg.SASLAuthenticate: 1,
	}
}

// WarpStream returns the APIs that WarpStream documents. Its documentation gives no versions, so
// these are assumed. Produce 8 and Fetch 10 cover encodings that the other profiles do not.
func WarpStream() Profile {
	p := Redpanda()
	p[kmsg.Produce], p[kmsg.Fetch], p[kmsg.Metadata], p[kmsg.InitProducerID], p[kmsg.DescribeCluster] = 8, 10, 11, 4, 0
	delete(p, kmsg.DescribeProducers)
	delete(p, kmsg.OffsetForLeaderEpoch)
	return p
}

// Versions returns the profile in the form that kfake.MaxVersions takes.
func (p Profile) Versions() *kversion.Versions {
	versions := new(kversion.Versions)
	for key, version := range p {
		versions.SetMaxKeyVersion(key.Int16(), version)
	}
	return versions
}

// Emulate caps the broker's ApiVersions responses to a profile and removes their feature levels.
// Like a broker, the proxy closes a connection that sends a request outside the profile. A nil
// profile ends the emulation. Open connections keep the versions that they have been told.
func (p *Proxy) Emulate(profile Profile) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.profile = profile
}

// Rejected names the requests that were outside the profile, each once.
func (p *Proxy) Rejected() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.mu.rejected)
}

// admit fails for a request outside the profile, and records it for Rejected. Without a profile,
// all requests pass. A client may send any version of ApiVersions, because it learns the supported
// versions only from the response.
func (p *Proxy) admit(key kmsg.Key, version int16) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if newest, ok := p.mu.profile[key]; p.mu.profile == nil || key == kmsg.ApiVersions || ok && version <= newest {
		return nil
	}
	name := fmt.Sprintf("%s v%d", key.Name(), version)
	if !slices.Contains(p.mu.rejected, name) {
		p.mu.rejected = append(p.mu.rejected, name)
	}
	return errors.New("fault proxy: unsupported request " + name)
}

// advertise rewrites the frame of an ApiVersions response to match the profile. version is that of
// the request. The first 8 bytes of the frame are its length and the correlation ID.
func (p *Proxy) advertise(frame []byte, version int16) ([]byte, error) {
	p.mu.Lock()
	profile := p.mu.profile
	p.mu.Unlock()
	if profile == nil {
		return frame, nil
	}
	capped := kmsg.NewPtrApiVersionsResponse()
	if newest := profile[kmsg.ApiVersions]; version > newest { // the reply is in version 0 (KIP-511)
		capped.ErrorCode = kerr.UnsupportedVersion.Code
		capped.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: newest}}
	} else {
		actual := kmsg.ApiVersionsResponse{Version: version}
		if err := actual.ReadFrom(frame[8:]); err != nil {
			return nil, fmt.Errorf("fault proxy: ApiVersions response: %w", err)
		}
		capped.Version, capped.ErrorCode, capped.ApiKeys = version, actual.ErrorCode, profile.limit(actual.ApiKeys)
	}
	frame = capped.AppendTo(frame[:8:8])
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame, nil
}

// limit returns the part of a broker's version ranges that lies within the profile.
func (p Profile) limit(ranges []kmsg.ApiVersionsResponseApiKey) (within []kmsg.ApiVersionsResponseApiKey) {
	for _, r := range ranges {
		if newest, ok := p[kmsg.Key(r.ApiKey)]; ok && newest >= r.MinVersion {
			r.MaxVersion = min(r.MaxVersion, newest)
			within = append(within, r)
		}
	}
	return within
}
