package service

import (
	"encoding/json"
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

// sampleKey is as long as an idempotency key.
const sampleKey = "00000000-0000-0000-0000-000000000000"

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

// rowReader reads the values of records for an API. It belongs to one goroutine.
type rowReader struct {
	*API
	// The columns of the splitter are those for the placeholders of the API's URL, in their order.
	splitter
	// accepted has the latest values that have given a valid URL, or is nil.
	accepted []string
}

func (a *API) newReader() *rowReader {
	var columns []string
	if a.URL != nil {
		for _, name := range a.URL.Names {
			columns = append(columns, a.Column(name))
		}
	}
	return &rowReader{API: a, splitter: newSplitter(columns)}
}

// read returns the row in a value. Its body is valid until the next call. The errors quote no more of
// the value than a host or the name of a header.
func (a *rowReader) read(value []byte) (*row, error) {
	body, fields, err := a.split(value)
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
	if a.accepted == nil || !slices.Equal(r.values, a.accepted) {
		if _, err := a.urlOf(&r.target, sampleKey); err != nil {
			return nil, err
		}
		a.accepted = r.values
	}
	return r, nil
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
func (a *rowReader) valuesOf(fields map[string][]byte) ([]string, error) {
	values := make([]string, len(a.columns))
	for i, column := range a.columns {
		switch given := fields[column]; {
		case a.URL.Names[i] == keyPlaceholder:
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
