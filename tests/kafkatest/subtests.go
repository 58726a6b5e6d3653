package kafkatest

import (
	"testing"

	"github.com/weirstream/weir/tests/virtual"
)

// Runner runs one subtest of a suite that must pass on every kind of broker. RunOnFake and
// Endpoint.Run are Runners.
type Runner func(t *testing.T, name string, test func(*testing.T, *Endpoint))

// RunOnFake runs a subtest as virtual.TestUnlessRace does, on a Fake of its own.
func RunOnFake(t *testing.T, name string, test func(*testing.T, *Endpoint)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		virtual.TestUnlessRace(t, func(t *testing.T) { test(t, Fake(t).Endpoint) })
	})
}

// Run runs a subtest on the wall clock, on the brokers of e.
func (e *Endpoint) Run(t *testing.T, name string, test func(*testing.T, *Endpoint)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { test(t, e) })
}
