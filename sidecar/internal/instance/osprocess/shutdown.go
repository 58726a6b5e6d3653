package osprocess

// Shutdown is closed when a graceful shutdown is requested.
type Shutdown <-chan struct{}

// Requested reports whether the channel is closed.
func (s Shutdown) Requested() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}
