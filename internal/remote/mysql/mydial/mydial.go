// Package mydial opens the connections to MySQL and MariaDB, for sinks and for lookups.
package mydial

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/weirstream/weir/internal/remote/mysql"
)

const (
	// closeWait limits how long Close may take to tell the server that the session ends.
	closeWait = time.Second
	// probeTimeout limits a Probe.
	probeTimeout = 5 * time.Second
)

// Conn is one session. It never reconnects.
type Conn struct {
	*sql.Conn
	// MariaDB is false for MySQL.
	MariaDB bool
	// MaxPacket is the server's limit for one message, in bytes.
	MaxPacket int
	// ExactCollation names a collation that compares bytes and counts trailing spaces. It is empty
	// for a MySQL before 8.0.17, because those versions have none.
	ExactCollation string
	// ClockZone is the time zone in which a DATETIME, which has no zone of its own, is read and
	// written. It is mysql.Settings.Zone, which comes from the URL, or the server's zone if that is nil.
	ClockZone *time.Location
	// Zone is the session's zone: the offset that ClockZone had at the start. An offset needs no zone
	// tables on the server, and has no ambiguous hour.
	Zone *time.Location

	// pool exists only to provide Conn. socket is the network connection below Conn; see cut.
	pool   *sql.DB
	socket net.Conn
}

// Connect opens a session. timeout limits the connecting and each wait of the session for a lock.
// settings are further assignments for SET, such as "wait_timeout = 30". Connect reads the
// certificates each time. Its errors have no secret.
func Connect(ctx context.Context, url mysql.URL, timeout time.Duration, settings ...string) (*Conn, error) {
	if url.IsZero() { // the driver would connect to a default server
		return nil, errors.New("mysql.url is missing, because the pipeline was compiled without its secrets")
	}
	s, limit := url.Reveal(), timeout
	if s.ConnectTimeout > 0 {
		limit = min(limit, s.ConnectTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	c := &Conn{ClockZone: s.Zone}
	err := c.open(ctx, &s)
	if err == nil && c.ClockZone == nil {
		c.ClockZone, err = c.serverZone(ctx)
	}
	if err == nil {
		err = c.configure(ctx, timeout, settings)
	}
	if err != nil {
		c.Close()
		return nil, connectError{s.Address, err}
	}
	return c, nil
}

// open connects and logs in. It takes a single connection from a new pool, so that database/sql
// cannot replace the session with one that lacks its settings.
func (c *Conn) open(ctx context.Context, s *mysql.Settings) (err error) {
	config := driver.NewConfig()
	config.Addr, config.DBName = s.Address, s.Database
	config.User, config.Passwd = s.User, s.Password
	config.ConnectionAttributes = "program_name:weir"
	config.Logger = &driver.NopLogger{}
	config.ClientFoundRows = true // an update to the same value still counts its row
	config.MaxAllowedPacket = 0   // the driver asks the server
	config.DialFunc = c.dial
	config.AllowFallbackToPlaintext = s.TLS == mysql.Preferred
	if config.TLS, err = tlsConfig(s); err != nil {
		return err
	}

	connector, err := driver.NewConnector(config)
	if err != nil {
		return err
	}
	c.pool = sql.OpenDB(connector)
	c.Conn, err = c.pool.Conn(ctx)
	return err
}

func (c *Conn) dial(ctx context.Context, network, address string) (_ net.Conn, err error) {
	c.socket, err = new(net.Dialer).DialContext(ctx, network, address)
	return c.socket, err
}

// serverZone returns the server's default time zone. It must precede configure, which overrides
// that zone.
func (c *Conn) serverZone(ctx context.Context) (*time.Location, error) {
	var setting, system string
	if err := c.QueryRowContext(ctx, "SELECT @@time_zone, @@system_time_zone").Scan(&setting, &system); err != nil {
		return nil, err
	}
	return mysql.ServerZone(setting, system)
}

// configure replaces the defaults of the server that could change a result. It also fills in Zone,
// MariaDB, MaxPacket and ExactCollation.
func (c *Conn) configure(ctx context.Context, timeout time.Duration, further []string) error {
	c.Zone = time.FixedZone("", currentOffset(c.ClockZone))
	// The server goes on waiting for a lock after its client has gone, so it needs a limit of its
	// own: the timeout, rounded up to seconds.
	lockSeconds := int64((timeout + time.Second - 1) / time.Second)
	settings := append([]string{
		"NAMES utf8mb4", "autocommit = 1", "completion_type = 0", "sql_select_limit = 18446744073709551615",
		"sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION'",
		"time_zone = '" + time.Now().In(c.Zone).Format("-07:00") + "'",
		fmt.Sprintf("innodb_lock_wait_timeout = %d, lock_wait_timeout = %[1]d", lockSeconds),
	}, further...)
	for _, set := range []string{strings.Join(settings, ", "), "SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"} {
		if _, err := c.ExecContext(ctx, "SET "+set); err != nil {
			return err
		}
	}

	const facts = `SELECT VERSION() LIKE '%MariaDB%', @@max_allowed_packet, coalesce((SELECT max(collation_name)
		FROM information_schema.collations WHERE collation_name IN ('utf8mb4_0900_bin', 'utf8mb4_nopad_bin')), '')`
	return c.QueryRowContext(ctx, facts).Scan(&c.MariaDB, &c.MaxPacket, &c.ExactCollation)
}

func currentOffset(zone *time.Location) int {
	_, seconds := time.Now().In(zone).Zone()
	return seconds
}

// ZoneIsCurrent reports whether ClockZone still has the offset of the session. That ends when
// daylight saving time begins or ends.
func (c *Conn) ZoneIsCurrent() bool { return currentOffset(c.ClockZone) == currentOffset(c.Zone) }

// Close ends the session.
func (c *Conn) Close() {
	limit := time.AfterFunc(closeWait, c.cut)
	defer limit.Stop()

	// The socket is closed even if one of these fails.
	if c.Conn != nil {
		_ = c.Conn.Close()
	}
	if c.pool != nil {
		_ = c.pool.Close()
	}
}

// cut closes the socket, which ends each read and write.
func (c *Conn) cut() {
	if c.socket != nil {
		_ = c.socket.Close() // the driver may have closed it
	}
}

// Probe opens a session and closes it. It returns nil if the server answers, even with an error,
// which then has a server error number (Number).
func Probe(ctx context.Context, url mysql.URL) error {
	c, err := Connect(ctx, url, probeTimeout)
	if err == nil {
		c.Close()
	} else if Number(err) == 0 {
		return err
	}
	return nil
}
