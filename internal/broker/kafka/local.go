package kafka

import (
	"context"
	"net"
)

// LocalHost returns this machine's IP address in a connection to a broker.
func (c *Cluster) LocalHost(ctx context.Context) (string, error) {
	return anyConn(ctx, c, func(conn *Conn) (string, error) {
		if _, err := conn.versions(); err != nil {
			return "", err
		}
		host, _, err := net.SplitHostPort(conn.sock.secured().LocalAddr().String())
		return host, err
	})
}
