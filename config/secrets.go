package config

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/topology/verb"
)

// This file reads the secret values of sources, operators and sinks, such as headers and database
// URLs, so that no error quotes them. It also notes which of them this machine lacks, because a
// trial run goes on without those.

// secrets reads a mapping with secret values, such as HTTP headers. It never returns a nil slice. A
// typing mistake can make a secret part of a key: without a space after the colon, YAML reads
// {Authorization:Bearer abc} as one key. The error therefore gives the entry's number, not its key.
func (d *document) secrets(n *yaml.Node, path string) []verb.Arg {
	list := []verb.Arg{}
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if key := n.Content[i]; n.Content[i+1].Tag == "!!null" || strings.ContainsAny(key.Value, ": \t\n") {
			d.fault(key, path, "entry %d is not NAME: VALUE; put a space after the colon and none in the name, "+
				"and quote a value that contains a comma", i/2+1)
			return list
		}
	}
	for _, e := range d.section(n, path) {
		at, unresolved := join(path, e.name), len(d.unresolved)
		if text, ok := d.secretText(e.value, at); ok {
			list = append(list, verb.Arg{Name: e.name, Text: text})
		} else if len(d.unresolved) > unresolved { // the error was an unset variable
			d.unsetSecrets = append(d.unsetSecrets, at)
		}
	}
	return list
}

// lookupAddress matches the keys with the URL and the login of the database that a lookup, or the
// option fill of a source, reads.
var lookupAddress = regexp.MustCompile(
	`^(operators\.[^.]+\.lookup|sources\.[^.]+\.fill)\.(postgres|mysql)\.(url|username|password)$`)

// apiAddress matches the same keys for an HTTP API.
var apiAddress = regexp.MustCompile(`^` + apiSection + `\.(url|authorization|oauth\.(url|request))$`)

// isAddress reports whether the key at path tells how to connect to a destination or to a database
// that the pipeline reads, such as its URL or its password. Only a deployed job needs such a key, so
// a trial run goes on if its variable is not set.
func (d *document) isAddress(path string) bool {
	parts := strings.Split(path, ".")
	// The key of a destination has the path sinks.NAME.KIND.KEY, as in sinks.out.postgres.url.
	if parts[0] != "sinks" || len(parts) != 4 {
		return lookupAddress.MatchString(path) || apiAddress.MatchString(path)
	}

	for _, k := range d.verbs.DestinationKinds() {
		if k.Name == parts[2] {
			return slices.Contains(k.Address, parts[3])
		}
	}
	return false
}

// secret reads a single secret value, or an address; see isAddress. It adds an address whose
// variable is not set to d.unsetSecrets.
func (d *document) secret(n *yaml.Node, path string) string {
	unresolved := len(d.unresolved)
	text, _ := d.secretText(n, path)
	if len(d.unresolved) > unresolved && d.isAddress(path) {
		d.unsetSecrets = append(d.unsetSecrets, path)
	}
	return text
}

// secretText returns a scalar with its variables replaced. Its errors quote no part of the value.
func (d *document) secretText(n *yaml.Node, path string) (string, bool) {
	if _, err := envref.Expand(n.Value); errors.Is(err, envref.ErrSyntax) {
		d.fault(n, path, "has an invalid variable reference, %v", envref.ErrSyntax)
		return "", false
	}
	return d.text(n, path)
}

// headerFilePath matches an entry of header_files, which names the file with the value of an HTTP
// header for a service.
var headerFilePath = regexp.MustCompile(
	`^(operators\.[^.]+\.(call|apply)|sinks\.[^.]+\.deliver|` + apiSection + `)\.header_files\.`)

// dropAbsentSecrets prepares the YAML tree for a trial run. It removes each entry that refers to a
// secret which this machine lacks: an unset variable, or a missing header file. Call it after
// d.config, which fills d.unsetSecrets. It returns a warning for each missing file. An unset
// variable needs none, because it is already noted in d.unresolved.
func (d *document) dropAbsentSecrets() (warnings []Fault) {
	absent := map[*yaml.Node]bool{}
	for path, n := range d.nodes {
		if slices.Contains(d.unsetSecrets, path) {
			absent[n] = true
		} else if headerFilePath.MatchString(path) && namesMissingFile(n) {
			absent[n] = true
			warnings = append(warnings, Fault{
				Place: d.name, Line: n.Line, Key: path, Message: "the file does not exist, so a trial run omits the header",
			})
		}
	}
	for _, n := range d.nodes {
		for i := len(n.Content) - 2; n.Kind == yaml.MappingNode && i >= 0; i -= 2 {
			if absent[n.Content[i+1]] {
				n.Content = slices.Delete(n.Content, i, i+2)
			}
		}
	}
	return inFileOrder(warnings)
}

func namesMissingFile(n *yaml.Node) bool {
	name, err := envref.Expand(n.Value)
	if err != nil || name == "" {
		return false
	}
	_, err = os.Stat(name)
	return errors.Is(err, fs.ErrNotExist)
}
