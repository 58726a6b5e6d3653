package config

import (
	"net"
	"strconv"
)

// HTTP is the address of health, metrics and status.
type HTTP struct {
	Listen string `key:"listen" default:"127.0.0.1:8470" flag:"http-listen" doc:"Address of health, metrics and API, host:port; off switches them off."`
}

func (c *Config) validateHTTP(check checker) {
	if c.HTTP.Listen != "off" {
		_, port, err := net.SplitHostPort(c.HTTP.Listen)
		_, bad := strconv.ParseUint(port, 10, 16)
		check(err == nil && bad == nil, "http.listen", "%q is no address, expected host:port or off", c.HTTP.Listen)
	}
}
