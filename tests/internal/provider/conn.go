package provider

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// listener puts a conn between kfake and each of its clients.
type listener struct {
	net.Listener
	gate *Gate
}

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, gate: l.gate}, nil
}

// conn is the broker's end of a connection. A client has no other request in flight during a login,
// so the responses of conn never mix with those of kfake.
type conn struct {
	net.Conn
	gate *Gate
	// unread is the rest of the request that kfake is reading.
	unread bytes.Reader

	// loggedIn is true after the first successful login, and principal is the identity that this
	// login has got.
	loggedIn  bool
	principal int
	// expiry is when the login session ends. It is zero if the session has no limit.
	expiry time.Time
}

var errClosed = errors.New("the provider closes the connection")

// Read gives kfake the bytes of the requests that the gate lets through.
func (c *conn) Read(p []byte) (int, error) {
	for c.unread.Len() == 0 {
		if err := c.nextRequest(); err != nil {
			c.Close()
			return 0, err
		}
	}
	return c.unread.Read(p)
}

// nextRequest reads one request from the client. It answers a SASL request itself, and leaves any
// other in c.unread for kfake. It returns errClosed where a provider would close the connection.
//
// A request begins with its length (4 bytes), API key (2), version (2) and correlation ID (4).
func (c *conn) nextRequest() error {
	var size [4]byte
	if _, err := io.ReadFull(c.Conn, size[:]); err != nil {
		return err
	}
	frame := append(size[:], make([]byte, binary.BigEndian.Uint32(size[:]))...)
	if _, err := io.ReadFull(c.Conn, frame[4:]); err != nil {
		return err
	}

	switch key := kmsg.Key(binary.BigEndian.Uint16(frame[4:])); {
	case key == kmsg.SASLHandshake:
		return c.respond(frame, &kmsg.SASLHandshakeResponse{SupportedMechanisms: []string{"PLAIN", "OAUTHBEARER"}})
	case key == kmsg.SASLAuthenticate:
		return c.authenticate(frame)
	case !c.expiry.IsZero() && time.Now().After(c.expiry):
		return errClosed
	// The size limit applies only after a login, so that the test's own clients are exempt.
	case key == kmsg.Produce && c.loggedIn && !c.gate.takesProduce(len(frame)):
		return errClosed
	}
	c.unread.Reset(frame)
	return nil
}

// authenticate answers a SASLAuthenticate request. After a refusal it returns errClosed, because a
// broker closes the connection then.
func (c *conn) authenticate(frame []byte) error {
	session, refusal := c.gate.logIn(c)
	if refusal != "" {
		response := &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code, ErrorMessage: &refusal}
		return errors.Join(c.respond(frame, response), errClosed)
	}

	if session > 0 {
		c.expiry = time.Now().Add(session)
	}
	return c.respond(frame, &kmsg.SASLAuthenticateResponse{SessionLifetimeMillis: session.Milliseconds()})
}

// respond writes a response with the version and the correlation ID of request, whose layout
// nextRequest describes.
func (c *conn) respond(request []byte, response kmsg.Response) error {
	response.SetVersion(int16(binary.BigEndian.Uint16(request[6:])))
	frame := append(make([]byte, 4), request[8:12]...) // the length, and the correlation ID
	if response.IsFlexible() {
		frame = append(frame, 0) // the header has no tagged fields
	}
	frame = response.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err := c.Write(frame)
	return err
}
