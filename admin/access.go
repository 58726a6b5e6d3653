package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/weirstream/weir/internal/base/loopback"
)

// authorize decides whether r may use a protected route: one that reads keyed state, takes a
// profile or changes something. It returns nil if so. action names the route in the refusal.
//
// A server with a token demands it from local clients too, because some service meshes forward
// remote requests from 127.0.0.1.
func (s *Server) authorize(r *http.Request, action string) *ChangeError {
	if s.opts.Token == "" {
		if isLocal(r) && !isCrossSite(r) {
			return nil
		}
		return NewChangeError(NotAllowed, "%s is allowed only from 127.0.0.1 or ::1 to a loopback address: send the request "+
			"on the instance's host, or set http.token on the instance for remote access", action)
	}
	token, sent := bearerToken(r)
	switch {
	case !sent:
		return NewChangeError(Unauthorized, "%s requires the instance's http.token: use --token-file or WEIR__HTTP__TOKEN, "+
			"or send the header Authorization: Bearer TOKEN", action)
	case !equalTokens(token, s.opts.TokenFile.Or(s.opts.Token)):
		return NewChangeError(Unauthorized, "%s was refused: the token does not match the instance's http.token", action)
	}
	return nil
}

// bearerToken returns the token in the Authorization header of r. sent is false unless that header
// has the scheme Bearer.
func bearerToken(r *http.Request) (token string, sent bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

// equalTokens compares digests in constant time, so the duration reveals neither content nor length.
func equalTokens(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}

// isLocal reports whether r came from 127.0.0.1 or ::1 and arrived at a loopback address. The rest
// of 127.0.0.0/8 is not trusted: Istio forwards requests of other pods from 127.0.0.6.
func isLocal(r *http.Request) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok || !ipOf(local.String()).IsLoopback() {
		return false
	}
	from := ipOf(r.RemoteAddr)
	return from == netip.AddrFrom4([4]byte{127, 0, 0, 1}) || from == netip.IPv6Loopback()
}

// ipOf returns the IP address of host:port, or the zero address.
func ipOf(address string) netip.Addr {
	parsed, _ := netip.ParseAddrPort(address)
	return parsed.Addr().Unmap()
}

// isCrossSite reports whether a web page of another origin may have made a local browser send r.
// After DNS rebinding, the Host header carries the name of that page instead of a loopback name.
// Without rebinding, the browser marks the request in Sec-Fetch-Site; "same-site" covers a page on
// another port of this host. A client can forge both headers, so they only ever deny access.
func isCrossSite(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return !loopback.Is(r.Host) || site == "cross-site" || site == "same-site"
}
