// Package loopback recognizes the addresses that only the local machine can reach.
package loopback

import (
	"net"
	"strings"
)

// Is reports whether a host, with or without a port, is localhost or a loopback address. It resolves no name.
func Is(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
