package mysqltest

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/weirstream/weir/tests/postgrestest"
)

// Proxy passes connections without TLS on to a database, and can disturb a COMMIT. The embedded
// Database has the port of the proxy, so its URL leads through the proxy.
type Proxy struct {
	Database
	faults *postgrestest.Proxy
}

// Proxied returns a proxy for the database.
func (d Database) Proxied() *Proxy {
	p := &Proxy{Database: d, faults: postgrestest.ProxyFor(d.t, d.Port, readPacket)}
	p.Port = p.faults.Port
	return p
}

// Arm makes a fault occur at one COMMIT. The returned function waits until the fault has occurred.
func (p *Proxy) Arm(f postgrestest.Fault) (await func()) { return p.faults.Arm(f) }

// readPacket reads one request of a MySQL client; it is the postgrestest.Protocol of MySQL. A
// packet has three bytes of length and a sequence number, and its body begins with a command.
//
// The faults that lose a COMMIT or its response hit only a transaction that has sent rows
// (HasRows), which here means that it has executed a prepared statement. The fault
// postgrestest.StallCopy normally withholds the end of a COPY. MySQL has no COPY, so it withholds
// the COMMIT instead (MayStall).
func readPacket(client io.Reader, _ bool) (postgrestest.Message, error) {
	const query, execute = "\x03", "\x17" // COM_QUERY and COM_STMT_EXECUTE
	var header [4]byte
	if _, err := io.ReadFull(client, header[:]); err != nil {
		return postgrestest.Message{}, err
	}
	body := make([]byte, binary.LittleEndian.Uint32(header[:])&0xffffff)
	_, err := io.ReadFull(client, body)

	isCommit := string(body) == query+"COMMIT"
	return postgrestest.Message{
		Bytes: append(header[:], body...), HasRows: bytes.HasPrefix(body, []byte(execute)),
		IsCommit: isCommit, MayStall: isCommit,
	}, err
}
