// Package mysqltest runs MySQL and MariaDB for integration tests. A server listens on loopback, has
// the zone +08:00, and ends with the test.
package mysqltest

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/postgrestest"
)

// Flavor is a kind of server.
type Flavor string

// The flavors. Only MySQL has a binary log and a certificate by default.
const (
	MySQL   Flavor = "mysql"
	MySQL57 Flavor = "mysql57"
	MariaDB Flavor = "mariadb"
)

// Flavors returns the flavors with a current release.
func Flavors() []Flavor { return []Flavor{MySQL, MariaDB} }

// AllFlavors returns Flavors and the oldest supported server.
func AllFlavors() []Flavor { return append(Flavors(), MySQL57) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Server is a running server, with its database shop.
type Server struct {
	Database
	// commands and replies are the standard input and output of mysql.sh.
	commands io.Writer
	replies  *bufio.Reader
	// created counts the calls of Create, and so gives each database a name of its own.
	created atomic.Int64
}

// Start returns an empty server. options are further arguments of its program.
func Start(t testing.TB, f Flavor, options ...string) *Server {
	t.Helper()
	_, port, _ := strings.Cut(ports.Free(t), ":")
	s := &Server{Database: Database{t: t, Flavor: f, Port: port}}
	args := append([]string{string(f), port}, options...)
	s.commands, s.replies = postgrestest.Serve(t, testrun.File("tests/mysqltest/mysql.sh"), args...)
	s.awaitStep()
	s.Await("SELECT 1", "1")

	s.Query("CREATE DATABASE shop")
	s.Name = "shop"
	return s
}

// Crash kills the server.
func (s *Server) Crash() {
	fmt.Fprintln(s.commands, "crash")
	s.awaitStep()
}

// Recover starts the server after Crash, and waits until it accepts connections.
func (s *Server) Recover() {
	fmt.Fprintln(s.commands, "start")
	s.awaitStep()
	s.Await("SELECT 1", "1")
}

// awaitStep waits for the line that mysql.sh prints once it has started or killed the server.
func (s *Server) awaitStep() {
	_, err := s.replies.ReadString('\n')
	check(s.t, err)
}

// Create returns an empty database for a subtest.
func (s *Server) Create(t testing.TB) Database {
	t.Helper()
	d := Database{t: t, Flavor: s.Flavor, Port: s.Port}
	name := fmt.Sprint("shop", s.created.Add(1))
	d.Query("CREATE DATABASE " + name)
	d.Name = name
	return d
}
