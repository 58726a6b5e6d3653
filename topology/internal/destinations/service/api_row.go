package service

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
)

// This file reads the value of a record, and checks all that it contributes to a request. The sink does
// that before it writes the record, so that a bad one goes to on_error and never blocks the topic. The
// writer does it again, because the topic may have records of other producers, or of an earlier
// pipeline with other hosts.

// space has the white space of JSON.
const space = " \t\r\n"

// sampleKey is as long as an idempotency key.
const sampleKey = "00000000-0000-0000-0000-000000000000"

var errNoObject = errors.New("the value is not a JSON object")

// row is a record for an API.
type row struct {
	target
	body []byte
}

// target is all of a request but its body. Records with equal targets can share a request.
type target struct {
	method string
	// url is the record's own URL, or empty. values then has the text for each placeholder of the API's
	// URL, except for keyPlaceholder.
	url    string
	values []string
	header http.Header
}

func (t *target) equals(other *target) bool {
	return t.method == other.method && t.url == other.url && slices.Equal(t.values, other.values) &&
		maps.EqualFunc(t.header, other.header, slices.Equal)
}

// read returns the row in a value. Its errors quote no more of the value than a host or the name of a
// header.
func (a *API) read(value []byte) (*row, error) {
	body, fields, err := splitParts(value, a.urlColumns())
	if err != nil {
		return nil, err
	}

	r := &row{target: target{method: a.Method}, body: body}
	for _, part := range parts {
		if given := fields[partPrefix+part]; given != nil {
			if err := a.readPart(r, part, given); err != nil {
				return nil, err
			}
		}
	}
	if r.url != "" || a.URL == nil {
		return r, nil
	}

	if r.values, err = a.valuesOf(fields); err != nil {
		return nil, err
	}
	if _, err := a.urlOf(&r.target, sampleKey); err != nil {
		return nil, err
	}
	return r, nil
}

// urlColumns returns the column for each placeholder of the API's URL.
func (a *API) urlColumns() (columns []string) {
	if a.URL != nil {
		for _, name := range a.URL.Names {
			columns = append(columns, a.Column(name))
		}
	}
	return columns
}

// splitParts returns a JSON object without the fields that give parts of the request. It keeps the
// spelling and the order of the other fields. fields has the values of those parts, and of columns.
func splitParts(value []byte, columns []string) (body []byte, fields map[string][]byte, _ error) {
	d := jsontext.NewDecoder(bytes.NewBuffer(value), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if start, err := d.ReadToken(); err != nil || start.Kind() != '{' {
		return nil, nil, errNoObject
	}

	body, fields = append(make([]byte, 0, len(value)), '{'), map[string][]byte{}
	for d.PeekKind() == '"' {
		from := d.InputOffset()
		token, err := d.ReadToken()
		if err != nil {
			return nil, nil, errNoObject
		}
		name := token.String()
		member, err := d.ReadValue()
		if err != nil {
			return nil, nil, errNoObject
		}

		end := int(d.InputOffset())
		part, hasPrefix := strings.CutPrefix(name, partPrefix)
		isPart := hasPrefix && slices.Contains(parts, part)
		if isPart || slices.Contains(columns, name) {
			fields[strings.Clone(name)] = value[end-len(member) : end] // the other names stay on the stack
		}
		if !isPart {
			body = append(append(body, bytes.TrimLeft(value[from:end], ","+space)...), ',')
		}
	}
	if _, err := d.ReadToken(); err != nil || len(bytes.Trim(value[d.InputOffset():], space)) > 0 {
		return nil, nil, errNoObject
	}
	return append(bytes.TrimSuffix(body, []byte(",")), '}'), fields, nil
}

// readPart sets one part of r from the JSON of its field. With null, the API's own setting applies.
func (a *API) readPart(r *row, part string, given []byte) (err error) {
	if !slices.Contains(a.fromRow, part) {
		return fmt.Errorf("the row gives its own %s, which the table does not allow; "+
			"declare that column again until the waiting rows are sent (api.from_row in a pipeline file)", part)
	}
	if part == partHeaders {
		r.header, err = readHeaders(given)
		return err
	}

	var text *string
	if json.Unmarshal(given, &text) != nil {
		return fmt.Errorf("the row's %s is not a string", part)
	}
	switch {
	case part == partBody && text == nil:
		return errors.New("the row's body is null; filter such rows out, or give them a value")
	case text == nil:
	case part == partBody:
		r.body = []byte(*text)
		if !a.isSingle && !json.Valid(r.body) { // it could add elements to the array, or spoil the others
			return errors.New("the row's body is not JSON, so it cannot be in a batch; choose the mode single")
		}
	case part == partURL:
		r.url = *text
		_, err = a.Hosts.Check(r.url)
	case slices.Contains(methods, strings.ToUpper(*text)):
		r.method = strings.ToUpper(*text)
	default:
		return errors.New("the row's method is not POST, PUT, PATCH or DELETE")
	}
	return err
}

// readHeaders leaves out a header whose value is null.
func readHeaders(given []byte) (http.Header, error) {
	var values map[string]*string
	if json.Unmarshal(given, &values) != nil {
		return nil, errors.New("the row's headers are not a map of strings")
	}

	header := http.Header{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] == nil {
			continue
		}
		if err := checkHeader(name, *values[name]); err != nil {
			return nil, fmt.Errorf("the row's header %.64q %w", name, err)
		}
		header.Add(name, *values[name])
	}
	return header, nil
}

// checkHeader refuses a header that could change the server or the framing of a request.
func checkHeader(name, value string) error {
	switch canonical := http.CanonicalHeaderKey(name); {
	case canonical == "Host":
		return errors.New("would choose another server; remove it")
	case canonical != "Content-Type" && canonical != "Traceparent":
		if err := service.CheckHeaderName(name); err != nil {
			return err
		}
	}
	if value == "" {
		return nil
	}
	return service.CheckHeaderValue(value)
}

// valuesOf returns the text for each placeholder of the URL.
func (a *API) valuesOf(fields map[string][]byte) ([]string, error) {
	values := make([]string, len(a.URL.Names))
	for i, name := range a.URL.Names {
		column := a.Column(name)
		switch given := fields[column]; {
		case name == keyPlaceholder:
		case given == nil || strings.IndexByte("n[{", given[0]) >= 0:
			return nil, fmt.Errorf("the URL needs the column %s, which is null or nested; "+
				"filter such rows out, or give them a value", column)
		case json.Unmarshal(given, &values[i]) != nil: // it is a number or a boolean
			values[i] = string(given)
		}
	}
	return values, nil
}

// urlOf returns the URL of a request with an idempotency key.
func (a *API) urlOf(t *target, key string) (*url.URL, error) {
	switch {
	case t.url != "":
		return a.Hosts.Check(t.url)
	case a.URL == nil:
		return nil, httpapi.ErrNoURL
	}

	values := slices.Clone(t.values)
	for i, name := range a.URL.Names {
		if name == keyPlaceholder {
			values[i] = key
		}
	}
	return a.URL.Fill(values)
}
