package sqleval

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

// urlGrammar has a group for each part of PARSE_URL.
var urlGrammar = regexp.MustCompile(`(?s)^(?P<PROTOCOL>[A-Za-z][A-Za-z0-9+.-]*):` +
	`(?://(?P<AUTHORITY>(?:(?P<USERINFO>[^/?#@]*)@)?(?P<HOST>\[[^/?#\]]*\]|[^/?#:]*)(?P<port>[^/?#]*)))?` +
	`(?P<FILE>(?P<PATH>[^?#]*)(?:\?(?P<QUERY>[^#]*))?)(?:#(?P<REF>.*))?$`)

var urlPort = regexp.MustCompile(`^(:\d*)?$`)

func parseURLByGrammar(v []row.Value) row.Value {
	text, name := bytes.TrimSpace(v[0].Text()), string(v[1].Text())
	match := urlGrammar.FindSubmatchIndex(text)
	group, port := urlGrammar.SubexpIndex(name), urlGrammar.SubexpIndex("port")
	if match == nil || group < 0 || group == port || !urlPort.Match(submatch(text, match, port).Text()) {
		return null
	}

	switch part := submatch(text, match, group); {
	case len(v) > 2 && name == "QUERY":
		return queryParameter(part.Text(), v[2].Text())
	case len(v) > 2:
		return null
	case name == "PROTOCOL":
		return row.OfText(bytes.ToLower(part.Text()))
	case name == "HOST" && part.IsNull():
		return row.OfString("")
	default:
		return part
	}
}

func expectPartsOfGrammar(t *testing.T, address string) {
	for name := range strings.SplitSeq("PROTOCOL,AUTHORITY,USERINFO,HOST,FILE,PATH,QUERY,REF,port,host,", ",") {
		all := []row.Value{row.OfString(address), row.OfString(name), row.OfString("a")}
		for _, args := range [][]row.Value{all[:2], all} {
			want := parseURLByGrammar(args)
			got, err := parseURL(args)
			if err != nil || got.Kind() != want.Kind() || !bytes.Equal(got.Text(), want.Text()) {
				t.Fatalf("%s of %q with %d arguments: got %v, %v, want %v", name, address, len(args), got, err, want)
			}
		}
	}
}

func TestRandomURLsHaveThePartsOfTheGrammar(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	starts := []string{"", "Ab+1:", "http://", "http://", "a://["}
	pieces := strings.Split(": / // ? # @ [ ] a a= & 80 :80 . é \xff \n", " ")
	for range 10_000 {
		address := starts[random.IntN(len(starts))]
		for range random.IntN(9) {
			address += pieces[random.IntN(len(pieces))]
		}
		expectPartsOfGrammar(t, address)
	}
}

func FuzzParseURL(f *testing.F) {
	f.Add("https://me:word@[::1]:80/x/y?b=1&a=2#end")
	f.Fuzz(expectPartsOfGrammar)
}
