// Package peer carries all traffic between the instances of a job over one TCP port each. A
// connection begins with a handshake that says who calls, for which job and for what (its kind);
// after it the connection belongs to the handler of that kind, byte for byte.
//
// The handshake, inside TLS where that is set:
//
//	caller → called   frame with the caller's Hello
//	called → caller   frame with the called's Hello, or with the reason of its refusal
//	frame: "weir" | version uint16 | length uint32 | JSON, big endian
//
// The first ten bytes keep their meaning in every version, so that two versions can tell each other
// apart.
//
// Who may call: with TLS, whoever presents a certificate that the CA signed, that is made for both
// ends of a connection (extended key usage serverAuth and clientAuth) and that carries the role as
// a DNS name (subject alternative name). The same is asked of the called. A certificate of the same
// CA that was made for something else has another name and is refused. Without TLS, peers are not
// authenticated, so plaintext is only for loopback or by explicit choice.
//
// Goroutines: one that accepts (Serve), one for each handshake, which goes on as the handler of its
// connection. Serve ends when all of them have ended. Three limits bound the cost of
// unauthenticated clients: Options.MaxHandshakes, beyond which the oldest handshake is closed,
// Options.HandshakeTimeout, and 4 KiB for a hello.
package peer
