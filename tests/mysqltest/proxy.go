package mysqltest

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/weirstream/weir/tests/postgrestest"
)

// Proxy passes connections without TLS on to a database. The embedded Database is its own address.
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

// Arm makes a fault occur at one COMMIT. The result waits until it has.
func (p *Proxy) Arm(f postgrestest.Fault) (await func()) { return p.faults.Arm(f) }

// readPacket reads three bytes of length, a sequence number and a command.
func readPacket(client io.Reader, _ bool) (postgrestest.Message, error) {
	const query, execute = "\x03", "\x17"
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
