package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/wire"
)

// This file tells whether a broker supports the API versions that Weir needs, and words the errors
// for one that does not.

// Need is the lowest version of an API that serves some purpose.
type Need struct {
	API     API
	Version int16
	// Release is the Apache Kafka release that added the version.
	Release string
}

// TopicIDs returns what a broker needs to report topic IDs.
func TopicIDs() Need { return Need{APIMetadata, metadataTopicIDs, "2.8"} }

// LeaderEpochs returns what a broker needs to report leader epochs.
func LeaderEpochs() Need { return Need{APIMetadata, metadataLeaderEpochs, "2.1"} }

// ReadReplicas returns what a broker needs to direct a fetch to a follower.
func ReadReplicas() Need { return Need{APIFetch, wire.NewestFetch, "2.4"} }

// String names the API, its version unless any will do, and the release.
func (n Need) String() string {
	if n.Version == 0 {
		return fmt.Sprintf("%v (Kafka %s or newer)", n.API, n.Release)
	}
	return fmt.Sprintf("%v version %d (Kafka %s or newer)", n.API, n.Version, n.Release)
}

// Unmet returns the error for a broker that lacks n.
func (n Need) Unmet() error { return &UnsupportedError{Need: n} }

// metBy reports whether a broker with the given versions meets n.
func (n Need) metBy(versions wire.Versions) bool {
	r, ok := versions[int16(n.API)]
	return ok && r.Max >= n.Version
}

// UnsupportedError says that a broker supports no version of a request that Weir can use.
type UnsupportedError struct {
	Need Need
	// BrokerMin is not zero if the broker is too new: it is the oldest version that the broker takes.
	BrokerMin int16
}

// Error names the API and the release that is needed.
func (e *UnsupportedError) Error() string {
	if e.BrokerMin > 0 {
		return fmt.Sprintf("the broker requires %v version %d or newer, which this release of Weir does not send; "+
			"upgrade Weir",
			e.Need.API, e.BrokerMin)
	}
	return fmt.Sprintf("the broker does not support %v", e.Need)
}

// Unwrap returns UNSUPPORTED_VERSION, which makes the error Permanent.
func (e *UnsupportedError) Unwrap() error { return sarama.ErrUnsupportedVersion }

// OperatorDecides marks the error as one that no restart can fix. failure.NeedsIntervention in the
// sidecar tests for this method, so that the job stops for an administrator instead of retrying.
func (e *UnsupportedError) OperatorDecides() bool { return true }

// Unsupported reports whether err says that a broker lacks an API or a version of it.
func Unsupported(err error) bool { return errors.Is(err, sarama.ErrUnsupportedVersion) }

// Lacks returns the needs that a broker of the cluster does not meet. It asks any one broker, and
// retries until ctx ends. Brokers may differ in their versions, so every later request is still
// checked against the versions of the broker that it goes to.
func (c *Cluster) Lacks(ctx context.Context, needs ...Need) ([]Need, error) {
	const op = "ask for the supported API versions"
	var versions wire.Versions
	err := Repeat(ctx, op, func() (err error) {
		versions, err = anyConn(ctx, c, (*Conn).versions)
		return err
	}, func(err error) bool { return !Permanent(err) })
	if err != nil {
		return nil, err
	}
	var lacking []Need
	for _, n := range needs {
		if !n.metBy(versions) {
			lacking = append(lacking, n)
		}
	}
	return lacking, nil
}

// versions waits until the connection is established and returns the broker's API versions.
func (c *Conn) versions() (wire.Versions, error) {
	done := c.takeTurn()
	defer done()

	if _, err := c.Connected(); err != nil {
		return nil, c.explain(err, noAPI)
	}
	// sarama sends ApiVersions when it connects, but reports the connection as established even if
	// that request has failed. The versions are then unknown, so ask again.
	if c.session.versions.Load() == nil {
		if _, err := c.ApiVersions(&sarama.ApiVersionsRequest{}); err != nil {
			return nil, err
		}
	}
	if versions := c.session.versions.Load(); versions != nil {
		return *versions, nil
	}
	return nil, errors.New("the broker refused the ApiVersions request")
}

// explain improves the error with which sarama refuses a request that the broker does not
// advertise. That error does not name the API, so explain returns an *UnsupportedError that does.
// The refused request is of the given api, or else belongs to the SASL exchange. Any other error is
// returned unchanged, and so is one that names its API already.
func (c *Conn) explain(err error, api API) error {
	versions := c.session.versions.Load()
	if !Unsupported(err) || versions == nil || errors.As(err, new(*UnsupportedError)) {
		return err
	}
	suspects := []API{api}
	if c.config.Net.SASL.Enable {
		suspects = []API{APISaslHandshake, APISaslAuthenticate, api}
	}
	for _, a := range suspects {
		if a != noAPI && !a.Need().metBy(*versions) {
			return a.Need().Unmet()
		}
	}
	return err
}

// refusedLocally reports whether the request was never sent because the broker lacks its version,
// while the connection is still open. Unlike after other errors, the caller can keep the
// connection.
func (c *Conn) refusedLocally(err error) bool {
	if !Unsupported(err) {
		return false
	}
	connected, _ := c.Connected()
	return connected
}
