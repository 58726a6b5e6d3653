package sqlsink

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/mysql"
	"github.com/weirstream/weir/internal/remote/mysql/mydial"
)

// myMode makes the server refuse invalid values instead of adjusting them, store a 0 in an
// AUTO_INCREMENT column as it is, and never create a table with another engine than the requested
// one.
const myMode = "sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION'"

// maxPrepared limits the prepared statements of a session.
const maxPrepared = 32

// mySession is a session of MySQL or MariaDB.
//
// The server ends a session that is silent for the timeout, and so releases the lock that a paused
// writer holds on its row of weir_offsets. An idle session is therefore replaced before the timeout.
type mySession struct {
	my *mydial.Conn
	// zone is the time zone in which a DATETIME, which has no zone of its own, is written. The URL
	// selects it.
	zone     *time.Location
	timeout  time.Duration
	batch    *batch
	prepared map[string]*sql.Stmt
	// lastUsed is the end of the last request.
	lastUsed time.Time
	broken   bool
	// inspected and onlyByKey cache the last result of isReferencedOnlyByKey. onlyByKey is true if
	// all foreign keys to that table refer only to columns of its key.
	inspected *table
	onlyByKey bool
	// privileges are those with which the session began.
	privileges myPrivileges
}

// myPrivileges has what a guarded delete must know of a session. A session keeps its global privileges,
// although SHOW GRANTS lists later ones too, so they are read at its start.
type myPrivileges struct {
	read time.Time
	// seesChildren is true if the catalog shows all foreign keys. wereLacking is true once a guarded
	// delete was refused for want of a privilege.
	seesChildren, wereLacking bool
}

// myPrivilegeAge is how long a session is used although it lacks a privilege that a new one may have.
const myPrivilegeAge = time.Second

// connectMySQL opens a session. rows is the batch from which it takes the rows to write. The server
// ends the session after a silence of timeout, and waits a sixth of that for a lock. A read-only
// server, such as a replica, is refused here, because it would accept a privileged user's writes.
func connectMySQL(ctx context.Context, url mysql.URL, timeout time.Duration, rows *batch) (session, error) {
	limits := fmt.Sprintf("wait_timeout = %d, net_read_timeout = %[1]d, net_write_timeout = %[1]d, "+
		"innodb_lock_wait_timeout = %d, lock_wait_timeout = %[2]d", wholeSeconds(timeout), wholeSeconds(timeout/6))
	my, err := mydial.Connect(ctx, url, timeout, myMode, limits, "sql_safe_updates = 0")
	if err != nil {
		return nil, err
	}

	c := &mySession{my: my, zone: my.ClockZone, timeout: timeout, batch: rows, prepared: map[string]*sql.Stmt{}}
	readOnly, err := c.query(ctx, "SELECT @@read_only")
	if err == nil && readOnly[0][0] != "0" && readOnly[0][0] != "OFF" {
		err = errors.New("the server has read_only set; put the address of the primary into the URL")
	}
	if err == nil {
		err = c.readPrivileges(ctx)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// readPrivileges sets c.privileges. A server that refuses to show them counts as granting none.
func (c *mySession) readPrivileges(ctx context.Context) error {
	grants, err := c.query(ctx, "SHOW GRANTS")
	if c.broken {
		return err
	}
	_, seesChildren := readGrants(slices.Concat(grants...), sqltable.Name{})
	c.privileges = myPrivileges{read: time.Now(), seesChildren: seesChildren}
	return nil
}

// isOutdated implements session.
func (c *mySession) isOutdated() bool {
	return c.privileges.wereLacking && time.Since(c.privileges.read) > myPrivilegeAge
}

func wholeSeconds(d time.Duration) int { return int(math.Ceil(d.Seconds())) }

func (*mySession) dialect() *dialect { return myDialect }

// isClosed implements session. It also gives up a session that the server will soon end for its
// silence, and one whose fixed UTC offset is outdated because daylight saving time has begun or
// ended.
func (c *mySession) isClosed() bool {
	return c.broken || time.Since(c.lastUsed) > c.timeout*3/4 || !c.my.ZoneIsCurrent()
}

func (c *mySession) close() {
	c.broken = true
	c.my.Close()
}

// ended notes the result of a request, and returns it. An error without a MySQL error number does
// not come from the server, so the connection counts as broken.
func (c *mySession) ended(err error) error {
	c.lastUsed = time.Now()
	c.broken = c.broken || err != nil && mydial.Number(err) == 0
	if mydial.Number(err) == myStatementBinlog {
		return fmt.Errorf("%w; set the server's binlog_format to ROW", err)
	}
	return err
}

// exec runs a statement without parameters.
func (c *mySession) exec(ctx context.Context, text string) error {
	_, err := c.my.ExecContext(ctx, text)
	return c.ended(err)
}

func (c *mySession) query(ctx context.Context, text string, args ...any) ([][]string, error) {
	text, args = positional(text, args)
	rows, err := c.my.Query(ctx, withBackticks(text), args...)
	return rows, c.ended(err)
}

func (c *mySession) change(ctx context.Context, text string, args ...any) (found bool, err error) {
	text, args = positional(text, args)
	result, err := c.execPrepared(ctx, text, args)
	if err != nil {
		return false, err
	}
	n, err := result.RowsAffected() // with clientFoundRows, an unchanged row counts too
	return n > 0, err
}

var standardName = regexp.MustCompile(`("[^"]*")+`)

// withBackticks replaces the double quotes around names in a statement by MySQL's backticks. The SQL
// mode ANSI_QUOTES would make that needless, but Vitess, a MySQL-compatible server, lacks it.
func withBackticks(text string) string {
	return standardName.ReplaceAllStringFunc(text, func(name string) string {
		return mysql.Quote(strings.ReplaceAll(name[1:len(name)-1], `""`, `"`))
	})
}

// numberedParameter also matches a quoted name, which may contain a $.
var numberedParameter = regexp.MustCompile(`"[^"]*"|\$\d+`)

// positional replaces each $N with a ?, and returns the arguments in that order.
func positional(text string, args []any) (string, []any) {
	var ordered []any
	text = numberedParameter.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '"' {
			return match
		}
		n, _ := strconv.Atoi(match[1:]) // digits in the sink's own statement
		switch arg := args[n-1]; arg.(type) {
		case int, int32, int64, []byte:
			ordered = append(ordered, arg)
		default:
			ordered = append(ordered, fmt.Sprint(arg))
		}
		return "?"
	})
	return text, ordered
}

func (c *mySession) execPrepared(ctx context.Context, text string, args []any) (sql.Result, error) {
	s, err := c.prepare(ctx, text)
	if err != nil {
		return nil, err
	}
	result, err := s.ExecContext(ctx, args...)
	return result, c.ended(err)
}

// prepare returns the session's prepared statement for text, and creates it if needed. A full cache
// is emptied completely.
func (c *mySession) prepare(ctx context.Context, text string) (*sql.Stmt, error) {
	return c.prepareWith(ctx, text, "")
}

// prepareWith is prepare for a text that ends with SQL of the user, own, which stays as it is written.
func (c *mySession) prepareWith(ctx context.Context, text, own string) (*sql.Stmt, error) {
	if s := c.prepared[text+own]; s != nil {
		return s, nil
	}
	if len(c.prepared) == maxPrepared {
		for _, s := range c.prepared {
			_ = s.Close() // the next request notices a broken connection
		}
		clear(c.prepared)
	}

	s, err := c.my.PrepareContext(ctx, withBackticks(text)+own)
	if err == nil {
		c.prepared[text+own] = s
	}
	return s, c.ended(err)
}

// transact implements session. The start of a partition and a redrive hold a named lock for the
// table's database, so that such transactions run one at a time. Ordinary writes take no such lock.
// transact rolls back after every error, because most errors leave the transaction open.
func (c *mySession) transact(ctx context.Context, t *table, p purpose, body func() error) error {
	if p != writing {
		// The name of a lock has at most 64 characters, and applies to the whole server.
		lock := fmt.Sprintf("'weir.%.16x'", sha256.Sum256([]byte(t.name.Schema)))
		if err := c.lock(ctx, lock); err != nil {
			return err
		}
		defer c.release(ctx, "DO release_lock("+lock+")")
	}
	if t.callsProcedure() {
		return c.transactInXA(ctx, body)
	}

	err := c.exec(ctx, "BEGIN")
	if err == nil {
		err = body()
	}
	if err == nil {
		err = c.exec(ctx, "COMMIT")
	}
	if err != nil {
		c.release(ctx, "ROLLBACK")
	}
	return err
}

func (c *mySession) lock(ctx context.Context, name string) error {
	rows, err := c.query(ctx, "SELECT get_lock("+name+", @@lock_wait_timeout)")
	if err == nil && !isTrue(rows[0][0]) {
		return fmt.Errorf("timed out waiting for the lock %s, which a starting writer or a redrive holds", name)
	}
	return err
}

// release runs a statement that frees locks. If that fails, the end of the connection frees them.
func (c *mySession) release(ctx context.Context, text string) {
	if c.exec(ctx, text) != nil {
		c.close()
	}
}

// checkDeferred does nothing, because MySQL has no deferred constraints.
func (*mySession) checkDeferred(context.Context) error { return nil }
