//go:build bench

package driver

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
)

// Partitions is the number of partitions of each topic.
const Partitions = 4

const defaultIntervalMS = 5000

// Setup holds the variables that apply to all systems. Only results of one setup are compared.
type Setup struct {
	Events int
	// Interval is the time between checkpoints.
	Interval time.Duration

	// These are the variables of the same names; see the package comment. memoryMiB is 0 for no
	// limit.
	parallelism, cores, instances, memoryMiB uint64
}

// ReadSetup reads the setup from the environment.
func ReadSetup(t *testing.T) Setup {
	s := Setup{
		Events:      int(testrun.Number(t, "EVENTS", 1_000_000)),
		Interval:    time.Duration(testrun.Number(t, "INTERVAL_MS", defaultIntervalMS)) * time.Millisecond,
		parallelism: testrun.Number(t, "PARALLELISM", 1), cores: testrun.Number(t, "CORES", 1),
		instances: testrun.Number(t, "INSTANCES", 1), memoryMiB: testrun.Number(t, "MEMORY_MIB", 0),
	}
	if s.parallelism < 1 || s.instances < 1 {
		t.Fatal("PARALLELISM and INSTANCES: use 1 or more")
	}
	if s.cores < 1 || s.cores > 2 {
		t.Fatal("CORES: use 1 or 2")
	}
	return s
}

// systemCores returns the cores of the system under test. With CORES=2, it shares the second core
// with the broker.
func (s Setup) systemCores() string {
	if s.cores == 2 {
		return proc.AllCores
	}
	return proc.SystemCore
}

// Suffix returns the end of the names of the result files, such as -p2-cores2. It omits Events, and
// the variables that have their default.
func (s Setup) Suffix() (name string) {
	if ms := s.Interval.Milliseconds(); ms != defaultIntervalMS {
		name += fmt.Sprint("-interval", ms)
	}
	if s.parallelism > 1 {
		name += fmt.Sprint("-p", s.parallelism)
	}
	if s.cores > 1 {
		name += fmt.Sprint("-cores", s.cores)
	}
	if s.instances > 1 {
		name += fmt.Sprint("-instances", s.instances)
	}
	if s.memoryMiB > 0 {
		name += fmt.Sprint("-memory", s.memoryMiB)
	}
	return name
}

// Chosen returns the comma-separated items of an environment variable. If the variable is empty, it
// returns those of the list in the second argument.
func Chosen(variable, otherwise string) []string {
	return strings.Split(cmp.Or(os.Getenv(variable), otherwise), ",")
}
