// Package endpoint declares and parses the keys of a pipeline file that tell how to reach an HTTP
// service or a database. The verb "call" and the sink option "deliver" share the keys of a service.
// Lookups, fills and sinks share those of a database. A fill is the section "fill" of a source:
// rows that the job writes to the source's topic once, before it reads them.
package endpoint

import (
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/verb"
)

// maxSocketBytes is the longest path that the address of a Unix socket holds on Linux.
const maxSocketBytes = 107

// Properties returns the keys that tell how to reach a service. None of them affects stored state.
func Properties() []verb.Property {
	return []verb.Property{
		{
			Name: "url", Changeable: true, Secret: true,
			Doc: "The `http` or `https` URL of the service. With `socket` it is optional, " +
				"and gives only the path and the `Host` header.",
		},
		{Name: "socket", Changeable: true, Doc: "The file of a Unix socket on which the service listens."},
		{
			Name: "timeout", Changeable: true,
			Doc: "The limit for one call, from connecting to the end of the reply. The default is 10s.",
		},
		{
			Name: "headers", Form: verb.Map, Changeable: true, Secret: true,
			Doc: "HTTP headers of each call, by name. Weir never prints or stores the values.",
		},
		{
			Name: "header_files", Form: verb.Map, Changeable: true, Secret: true,
			Doc: "Files that contain the values of HTTP headers, by header name. A changed file applies to the next call.",
		},
		{Name: "tls", Form: verb.Section, Changeable: true,
			Doc: "Settings for an `https` URL. The files are read for each new connection.", Keys: []verb.Property{
				{Name: "ca", Changeable: true, Doc: "The PEM file of the authorities to trust, in place of the system's."},
				{Name: "cert", Changeable: true, Doc: "The PEM file of the client certificate."},
				{Name: "key", Changeable: true, Doc: "The PEM file of the client certificate's key."},
				{
					Name: "server_name", Changeable: true,
					Doc: "The name to expect in the service's certificate. The default is the host of `url`.",
				},
			}},
	}
}

// Parse checks a section that has the keys of Properties. It reads no files, and its errors quote
// neither the URL nor a header value.
func Parse(c *verb.Compiler, section verb.Arg) service.Endpoint {
	e := service.Endpoint{
		URL: section.Get("url").Text, Socket: section.Get("socket").Text, Timeout: service.DefaultTimeout,
		Network: c.Network,
	}
	checkAddress(c, section)
	if timeout := section.Get("timeout"); timeout.Given() {
		e.Timeout = c.Duration(timeout, time.Millisecond)
	}
	seen := map[string]bool{}
	e.Headers = parseHeaders(c, section.Get("headers"), seen)
	e.HeaderFiles = parseHeaders(c, section.Get("header_files"), seen)
	e.TLS = parseTLS(c, section.Get("tls"), e.URL)
	// Watched makes the endpoint use the last good content of a header or TLS file while that file is
	// missing or invalid.
	return e.Watched()
}

func checkAddress(c *verb.Compiler, section verb.Arg) {
	url, socket := section.Get("url"), section.Get("socket")
	if url.Text == "" && socket.Text == "" {
		c.Errorf(url, "is missing, expected the service's URL, such as http://127.0.0.1:8080/totals, or socket")
	}
	if _, err := service.ParseURL(url.Text); url.Text != "" && err != nil {
		c.Errorf(url, "%v", err)
	}
	if len(socket.Text) > maxSocketBytes {
		c.Errorf(socket, "has %d bytes, but the path of a Unix socket can have at most %d", len(socket.Text), maxSocketBytes)
	}
}

// parseHeaders reads headers or header_files. seen has the names so far, in lower case.
func parseHeaders(c *verb.Compiler, mapping verb.Arg, seen map[string]bool) map[string]string {
	if len(mapping.Items) == 0 {
		return nil
	}
	headers := map[string]string{}
	for _, a := range mapping.Items {
		name, text := strings.ToLower(a.Name), strings.TrimSpace(a.Text)
		if err := service.CheckHeaderName(a.Name); err != nil {
			c.Errorf(a, "%v", err)
		} else if seen[name] {
			c.Errorf(a, "appears twice in headers and header_files, expected once; case does not matter")
		} else if mapping.Name == "header_files" && text == "" {
			c.Errorf(a, "is empty, expected the file that contains the value")
		} else if err := service.CheckHeaderValue(text); err != nil {
			c.Errorf(a, "%v", err)
		}
		seen[name], headers[a.Name] = true, text
	}
	return headers
}

// parseTLS reads the section tls. It reports settings without an https URL, and a client
// certificate or key that lacks the other.
func parseTLS(c *verb.Compiler, section verb.Arg, url string) service.TLS {
	t := service.TLS{
		CAFile: section.Get("ca").Text, ServerName: section.Get("server_name").Text,
		CertFile: section.Get("cert").Text, KeyFile: section.Get("key").Text,
	}
	switch {
	case t != service.TLS{} && !strings.HasPrefix(strings.ToLower(url), "https:"):
		c.Errorf(section, "has no effect unless url starts with https://; change url or remove tls")
	case t.CertFile != "" && t.KeyFile == "":
		c.Errorf(section.Get("key"), "is missing, expected the key for cert")
	case t.CertFile == "" && t.KeyFile != "":
		c.Errorf(section.Get("cert"), "is missing, expected the certificate for key")
	}
	return t
}
