package instance

import (
	"regexp"
)

// loggedAddress matches the log attribute with the address of the HTTP API.
var loggedAddress = regexp.MustCompile(` address=http://(127\.0\.0\.1:\d+)\s`)

// addressWithin is the part of a process's log, in bytes, in which Address searches.
const addressWithin = 64 << 10

// Address returns the host and port of the HTTP API that the process started last has logged, or ""
// if it has not done so yet. Any goroutine may call it.
func (i *Instance) Address() string {
	text := make([]byte, addressWithin)
	n, _ := i.log.ReadAt(text, i.logStart.Load()) // a short read is the usual case
	if m := loggedAddress.FindSubmatch(text[:n]); m != nil {
		return string(m[1])
	}
	return ""
}
