package kafka

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// This file sends the requests that do not go to a partition leader: those for the coordinator of a
// transaction or a group, and those that any broker can answer.

// Coordinator finds and caches the coordinator of one transactional ID or consumer group.
type Coordinator struct {
	cluster *Cluster
	kind    sarama.CoordinatorType
	key     string
	mu      struct {
		sync.Mutex
		addr string
	}
}

// TransactionCoordinator returns a look-up for a transactional id.
func (c *Cluster) TransactionCoordinator(id string) *Coordinator {
	return &Coordinator{cluster: c, kind: sarama.CoordinatorTransaction, key: id}
}

// GroupCoordinator returns a look-up for a consumer group.
func (c *Cluster) GroupCoordinator(group string) *Coordinator {
	return &Coordinator{cluster: c, kind: sarama.CoordinatorGroup, key: group}
}

// asksAgain is how long requests may fail before the coordinator is looked up again, whatever the
// error. A broker that is cut off from the cluster does not know that another has become the
// coordinator, and so never responds with NOT_COORDINATOR.
const asksAgain = 5 * time.Second

// Do sends a request to the coordinator. It retries until the request succeeds, ctx ends, or the
// error has a class that permits no retry: Fenced, Witness (the transaction is in doubt) or Stop;
// see Class. r is the kind of request, on which the class of an error depends. An error code is
// returned as an *Error that names op. tried, if not nil, is called with each retried error.
func (co *Coordinator) Do(ctx context.Context, r Request, op string, tried func(error),
	request func(*sarama.Broker) (sarama.KError, error),
) error {
	began := time.Now()
	return Repeat(ctx, op, func() error { return co.once(ctx, r, op, request) }, func(err error) bool {
		class := Classify(r, err)
		if class >= Fenced {
			return false
		}
		if tried != nil {
			tried(err)
		}
		if class == Refresh || time.Since(began) >= asksAgain {
			co.forget()
		}
		return true
	})
}

// once makes one try of Do: it finds the coordinator and sends the request. It returns an error
// code as an *Error.
func (co *Coordinator) once(
	ctx context.Context, r Request, op string, request func(*sarama.Broker) (sarama.KError, error),
) error {
	addr, err := co.find(ctx)
	if err != nil {
		return err
	}
	code, err := CallConn(ctx, co.cluster, Transaction, addr, func(conn *Conn) (sarama.KError, error) {
		done := conn.takeTurn()
		defer done()
		code, err := request(conn.Broker)
		return code, conn.explain(err, r.api())
	})
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	if code != sarama.ErrNoError {
		return &Error{Op: op, Code: code}
	}
	return nil
}

func (co *Coordinator) forget() {
	co.mu.Lock()
	co.mu.addr = ""
	co.mu.Unlock()
}

// find asks any broker where the coordinator is, unless that is known.
func (co *Coordinator) find(ctx context.Context) (string, error) {
	co.mu.Lock()
	addr := co.mu.addr
	co.mu.Unlock()
	if addr != "" {
		return addr, nil
	}
	req := &sarama.FindCoordinatorRequest{Version: 2, CoordinatorKey: co.key, CoordinatorType: co.kind}
	resp, err := AnyBroker(ctx, co.cluster,
		func(b *sarama.Broker) (*sarama.FindCoordinatorResponse, error) { return b.FindCoordinator(req) })
	if err != nil {
		return "", err
	}
	if resp.Err != sarama.ErrNoError {
		return "", &Error{Op: "find the coordinator of " + co.key, Code: resp.Err}
	}
	addr = resp.Coordinator.Addr()
	co.mu.Lock()
	co.mu.addr = addr
	co.mu.Unlock()
	return addr, nil
}

// AnyBroker makes a request that any broker can answer, to one after the other until one does.
func AnyBroker[T any](ctx context.Context, c *Cluster, request func(*sarama.Broker) (T, error)) (T, error) {
	return anyConn(ctx, c, throughSarama(request))
}

// anyConn tries request on one broker after the other. Unlike AnyBroker, it passes the connection
// itself. After a rejected login that is worth a retry, outlastRefusals repeats the whole round for
// a limited time.
func anyConn[T any](ctx context.Context, c *Cluster, request func(*Conn) (T, error)) (T, error) {
	return outlastRefusals(ctx, func() (T, error) { return tryEachBroker(ctx, c, request) })
}

// tryEachBroker returns the first successful response, or the errors of all brokers that it has
// tried. It tries the brokers of the metadata in random order, and then the bootstrap addresses.
// Brokers that refuse logins come last.
func tryEachBroker[T any](ctx context.Context, c *Cluster, request func(*Conn) (T, error)) (T, error) {
	known := c.Brokers()
	rand.Shuffle(len(known), func(i, j int) { known[i], known[j] = known[j], known[i] })
	for _, addr := range c.opts.Brokers {
		if !slices.Contains(known, addr) {
			known = append(known, addr)
		}
	}
	var none T
	var errs []error
	for _, addr := range c.conns.history.logins.refusingLast(known) {
		resp, err := callOnce(ctx, c, Control, addr, request)
		if err == nil {
			return resp, nil
		}
		errs = append(errs, err)
		if Permanent(err) || ctx.Err() != nil {
			break // another broker would say the same
		}
	}
	return none, errors.Join(errs...)
}
