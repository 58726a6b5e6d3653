package function

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/row"
)

// The errors quote neither a URL nor an address, which may hold credentials or personal data.
var (
	errURL     = errors.New("the text is not a URL")
	errEscape  = errors.New("a % is not followed by two hexadecimal digits")
	errAddress = errors.New("the text is not an IP address; isIP tests for one")
)

// urlParameter returns the parameter url. Its argument is prepared as a *url.URL by parse.
func urlParameter(parse func(string) (*url.URL, error)) param {
	p := text("url")
	p.prepare = func(v row.Value) (any, error) {
		address, _, _ := strings.Cut(string(v.Text()), "#") // an invalid fragment does no harm
		u, err := parse(address)
		if err != nil {
			return nil, errURL
		}
		return u, nil
	}
	return p
}

// parseWithoutPath is url.Parse for a caller that reads only the host or the query. It accepts
// invalid escapes in the path and the user's name. For that, it escapes each % before the query and
// parses again. The host must still be valid.
func parseWithoutPath(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	if !errors.As(err, new(url.EscapeError)) {
		return u, err
	}
	start, query, _ := strings.Cut(address, "?")
	u, err = url.Parse(strings.ReplaceAll(start, "%", "%25") + "?" + query)
	if err != nil || strings.Contains(u.Host, "%") {
		return nil, errURL
	}
	return u, nil
}

func urlHost(args []Arg) (row.Value, error) {
	if host := args[0].prepared.(*url.URL).Hostname(); host != "" {
		return row.OfString(strings.ToLower(host)), nil
	}
	return row.Value{}, nil
}

func urlPath(args []Arg) (row.Value, error) {
	return row.OfString(args[0].prepared.(*url.URL).Path), nil
}

// urlQuery implements urlQuery(url, name). It returns the first value of that query parameter.
func urlQuery(args []Arg) (row.Value, error) {
	for pair := range strings.SplitSeq(args[0].prepared.(*url.URL).RawQuery, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if name, err := url.QueryUnescape(name); err == nil && pair != "" && name == string(args[1].Text()) {
			return unescape(value)
		}
	}
	return row.Value{}, nil
}

func unescape(text string) (row.Value, error) {
	plain, err := url.QueryUnescape(text)
	if err != nil {
		return row.Value{}, inArgument(0, errEscape)
	}
	return row.OfString(plain), nil
}

func urlDecode(args []Arg) (row.Value, error) { return unescape(string(args[0].Text())) }

// urlEncode writes a space as %20, because + means a space only in a query, and not in a path.
func urlEncode(args []Arg) (row.Value, error) {
	return row.OfString(strings.ReplaceAll(url.QueryEscape(string(args[0].Text())), "+", "%20")), nil
}

// parseAddress reads an address without its zone. An IPv4-mapped address counts as IPv4.
func parseAddress(text string) (netip.Addr, error) {
	address, err := netip.ParseAddr(text)
	if err != nil {
		return address, errAddress
	}
	return address.WithZone("").Unmap(), nil
}

// parseCIDR refuses an IPv4-mapped network. It could contain no address, because parseAddress turns
// such addresses into IPv4.
func parseCIDR(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(text)
	if err != nil || prefix.Addr().Is4In6() {
		return prefix, fmt.Errorf("%s is not a network, expected one such as 10.0.0.0/8 or 2001:db8::/32",
			quote([]byte(text)))
	}
	return prefix, nil
}

func isIP(args []Arg) (row.Value, error) {
	_, err := parseAddress(string(args[0].Text()))
	return row.OfBool(args[0].Kind() == row.IsString && err == nil), nil
}

// inCIDR implements inCIDR(ip, network...).
func inCIDR(args []Arg) (row.Value, error) {
	// A null argument leaves the zero Addr, which no network contains, so the result is false.
	address, _ := args[0].prepared.(netip.Addr)
	return row.OfBool(slices.ContainsFunc(args[1:], func(a Arg) bool {
		network, _ := a.prepared.(netip.Prefix)
		return network.Contains(address)
	})), nil
}

// maskIP implements maskIP(ip, bits4, bits6). It keeps the first bits4 bits of an IPv4 address, or
// the first bits6 bits of an IPv6 address.
func maskIP(args []Arg) (row.Value, error) {
	address, bits := args[0].prepared.(netip.Addr), args[1].prepared.(int64)
	if address.Is6() {
		bits = args[2].prepared.(int64)
	}
	return row.OfString(netip.PrefixFrom(address, int(bits)).Masked().Addr().String()), nil
}
