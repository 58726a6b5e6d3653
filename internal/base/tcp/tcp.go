// Package tcp lets a test replace the network between a job, its brokers and its commands.
package tcp

import (
	"context"
	"net"
)

// Network opens TCP connections. In options, a nil Network stands for System.
type Network interface {
	// Dial has the contract of net.Dialer.DialContext.
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	// Listen has the contract of net.ListenConfig.Listen.
	Listen(ctx context.Context, network, address string) (net.Listener, error)
}

// OrSystem returns n, or the network of the operating system if n is nil.
func OrSystem(n Network) Network {
	if n == nil {
		return System{}
	}
	return n
}

// System is the network of the operating system.
type System struct {
	// KeepAlive applies to dialed and accepted connections. Its zero value has Go's defaults.
	KeepAlive net.KeepAliveConfig
}

// Dial implements Network.
func (s System) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{KeepAliveConfig: s.KeepAlive}
	return dialer.DialContext(ctx, network, address)
}

// Listen implements Network.
func (s System) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	config := net.ListenConfig{KeepAliveConfig: s.KeepAlive}
	return config.Listen(ctx, network, address)
}
