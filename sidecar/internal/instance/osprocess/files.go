package osprocess

import (
	"errors"
	"fmt"
	"log/slog"
	"syscall"

	"github.com/weirstream/weir/statestore"
)

// moreFiles lists the ways to raise the open file limit.
const moreFiles = "ulimit -n, LimitNOFILE= of systemd, --ulimit nofile= of docker run"

// FileLimitHint returns advice to append to an error about too many open files, and "" for other
// errors.
func FileLimitHint(err error) string {
	switch {
	case errors.Is(err, syscall.ENFILE):
		return "; this machine has too many files open: raise fs.file-max"
	case !errors.Is(err, syscall.EMFILE):
		return ""
	}
	limit, known := FileLimit()
	if !known {
		return "; raise the open file limit of this process (ulimit -n)"
	}
	return fmt.Sprintf("; the open file limit of this process is %d, including connections: raise it (%s)",
		limit, moreFiles)
}

// FileLimit returns the number of files that this process may have open.
func FileLimit() (n int, known bool) {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return int(min(limit.Cur, 1<<30)), err == nil //nolint:gosec // bounded
}

// Upper estimates of the open files that do not belong to the Pebble databases of state stores: the
// connections to each broker, those to each other instance, unauthenticated connections to the peer
// port, and everything else, such as logs and HTTP.
const (
	brokerFiles   = 8
	memberFiles   = 8
	strangerFiles = 300
	otherFiles    = 100
)

// OpenFiles counts the things for which an instance opens files.
type OpenFiles struct {
	// Stores counts the state stores that have a Pebble database on disk, or are likely to need one
	// soon. Brokers counts the Kafka brokers.
	Stores, Brokers int
	// Members counts the other instances.
	Members int
}

// state returns the most files that the state stores may open.
func (o OpenFiles) state() int { return o.Stores * statestore.MaxOpenFiles }

// rest estimates all other open files. Only an instance with other members has a peer port.
func (o OpenFiles) rest() int {
	n := otherFiles + o.Brokers*brokerFiles + o.Members*memberFiles
	if o.Members > 0 {
		n += strangerFiles
	}
	return n
}

// Warn logs a warning if the job may need more open files than limit. before is the result of the
// previous call, and only a higher need causes another warning. Warn returns the highest need that
// it has warned of.
func (o OpenFiles) Warn(logger *slog.Logger, limit, before int) int {
	need := o.state() + o.rest()
	if need <= limit || need <= before {
		return before
	}
	logger.Warn("the open file limit is lower than the job may need as its state grows", "may_open", limit, "need", need,
		"for_state", o.state(), "stores", o.Stores, "for_connections_and_others", o.rest(), "raise_it_by", moreFiles)
	return need
}
