package sqleval

import (
	"bytes"
	"net/url"
	"regexp"
	"strings"

	"github.com/weirstream/weir/topology/row"
)

// formEscapes has the two characters that Java and Go escape differently.
var formEscapes = strings.NewReplacer("%2A", "*", "~", "%7E")

func encodeURL(v []row.Value) (row.Value, error) {
	return limited([]byte(formEscapes.Replace(url.QueryEscape(string(v[0].Text())))))
}

func decodeURL(v []row.Value) (row.Value, error) {
	if text, err := url.QueryUnescape(string(v[0].Text())); err == nil {
		return decodedText([]byte(text))
	}
	return null, nil
}

// urlParts has a group for each part of PARSE_URL. Package url would decode the parts, and refuse
// addresses that Flink takes.
var urlParts = regexp.MustCompile(`(?s)^(?P<PROTOCOL>[A-Za-z][A-Za-z0-9+.-]*):` +
	`(?://(?P<AUTHORITY>(?:(?P<USERINFO>[^/?#@]*)@)?(?P<HOST>\[[^/?#\]]*\]|[^/?#:]*)(?P<port>[^/?#]*)))?` +
	`(?P<FILE>(?P<PATH>[^?#]*)(?:\?(?P<QUERY>[^#]*))?)(?:#(?P<REF>.*))?$`)

var urlPort = regexp.MustCompile(`^(:\d*)?$`)

func parseURL(v []row.Value) (row.Value, error) {
	text, name := bytes.TrimSpace(v[0].Text()), string(v[1].Text())
	match := urlParts.FindSubmatchIndex(text)
	group, port := urlParts.SubexpIndex(name), urlParts.SubexpIndex("port")
	if match == nil || group < 0 || group == port || !urlPort.Match(submatch(text, match, port).Text()) {
		return null, nil
	}

	switch part := submatch(text, match, group); {
	case len(v) > 2 && name == "QUERY":
		return queryParameter(part.Text(), v[2].Text()), nil
	case len(v) > 2:
		return null, nil
	case name == "PROTOCOL":
		return row.OfText(bytes.ToLower(part.Text())), nil
	case name == "HOST" && part.IsNull():
		return row.OfString(""), nil
	default:
		return part, nil
	}
}

func queryParameter(query, name []byte) row.Value {
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		if key, value, found := bytes.Cut(pair, []byte("=")); found && bytes.Equal(key, name) {
			return row.OfText(value)
		}
	}
	return null
}
