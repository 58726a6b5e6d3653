// Package certs creates a certificate authority (CA) and a certificate for each instance of a job.
// It is meant for trials: use your organization's CA if there is one. Each certificate is valid for
// both servers and clients and has a shared DNS name, called the role, by which the instances of a
// job recognize each other (Options.Role).
package certs

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// DefaultRole is the default for Options.Role.
const DefaultRole = "weir"

// Limits of a certificate's life.
const (
	// MaxLife is the longest life of an instance's certificate.
	MaxLife = 10 * year
	// authorityLife is the validity of a CA, which should outlast several certificates.
	authorityLife = 10 * year
	year          = 365 * 24 * time.Hour
)

// authorityName is the name of the authority's files; no instance may have it.
const authorityName = "ca"

// Options say what to make.
type Options struct {
	// Dir is the directory of all files, and is created if necessary. An existing CA in it is used,
	// and never replaced.
	Dir string
	// Names are the instances, each by its host name or IPv4 address.
	Names []string
	// Role is an additional DNS name in every certificate. The instances of a job require it in each
	// other's certificates.
	Role string
	// Life is how long certificates are valid, up to MaxLife.
	Life time.Duration
	// Now is the time at which they are made.
	Now time.Time
}

// Pair is a certificate with its private key.
type Pair struct {
	Name string `json:"name"`
	// Cert and Key are the files, in PEM.
	Cert  string    `json:"cert"`
	Key   string    `json:"key"`
	Until time.Time `json:"until"`
	// Made is true if the files are new, and false if existing files were kept.
	Made bool `json:"made"`
}

var (
	// ErrOptions is wrapped by the errors of Validate.
	ErrOptions = errors.New("no certificates were made")

	dnsName = regexp.MustCompile(`^` + label + `(\.` + label + `)*$`)
)

// label matches one label of a DNS name.
const label = `[A-Za-z0-9]([A-Za-z0-9_-]{0,61}[A-Za-z0-9])?`

// longestName is what DNS allows (RFC 1035, 2.3.4), without the root's dot.
const longestName = 253

// Validate reports everything that is wrong with the options, in an error that is ErrOptions.
func (o Options) Validate() error {
	var faults []string
	check := func(ok bool, format string, args ...any) {
		if !ok {
			faults = append(faults, fmt.Sprintf(format, args...))
		}
	}
	check(o.Dir != "", "no directory is named")
	check(len(o.Names) > 0, "no instance is named")
	for i, name := range o.Names {
		check(isName(name), "%q is no name for an instance, expected one of DNS, such as weir-0", name)
		check(name != authorityName, "an instance cannot be called %s, as the files of the authority are", name)
		check(!slices.Contains(o.Names[:i], name), "%s is named twice", name)
	}
	check(isName(o.Role) && net.ParseIP(o.Role) == nil, "%q is no role, expected a name of DNS such as %s",
		o.Role, DefaultRole)
	check(o.Life >= time.Hour && o.Life <= MaxLife, "certificates cannot be made for %s, expected 1h to %s",
		duration.Format(o.Life), duration.Format(MaxLife))
	if len(faults) > 0 {
		return fmt.Errorf("%w: %s", ErrOptions, strings.Join(faults, "; "))
	}
	return nil
}

func isName(text string) bool { return len(text) <= longestName && dnsName.MatchString(text) }

// Make creates the CA, unless it exists, and the missing certificates of the instances. It checks
// all existing files before it writes any. If one is unsuitable, Make fails and changes nothing.
func Make(o Options) (authority Pair, instances []Pair, err error) {
	if err := o.Validate(); err != nil {
		return authority, nil, err
	}
	ca, err := o.authority()
	if err != nil {
		return authority, nil, err
	}
	var made []*issued
	for _, name := range o.Names {
		leaf, err := o.instance(ca, name)
		if err != nil {
			return authority, nil, err
		}
		made = append(made, leaf)
	}
	// Only the owner may enter the directory, because it holds the private keys.
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return authority, nil, fmt.Errorf("cannot create the directory of the certificates: %w", err)
	}
	for _, c := range append([]*issued{ca}, made...) {
		if err := c.write(); err != nil {
			return authority, nil, err
		}
	}
	for _, c := range made {
		instances = append(instances, c.pair)
	}
	return ca.pair, instances, nil
}

// files returns the paths of the certificate and the key for name.
func (o Options) files(name string) Pair {
	return Pair{Name: name, Cert: filepath.Join(o.Dir, name+".crt"), Key: filepath.Join(o.Dir, name+".key")}
}
