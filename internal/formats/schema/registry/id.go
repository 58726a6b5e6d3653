package registry

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// ID identifies a schema by its number or by its GUID.
type ID struct {
	// GUID is valid if IsGUID is true, and Number otherwise.
	GUID   [16]byte
	Number int32
	IsGUID bool
}

// String returns the number in decimal, or the GUID with dashes.
func (id ID) String() string {
	if g := id.GUID; id.IsGUID {
		return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
	}
	return strconv.Itoa(int(id.Number))
}

// ParseGUID returns the ID of a GUID as the registry writes it.
func ParseGUID(text string) (ID, bool) {
	raw, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(raw) != 16 {
		return ID{}, false
	}
	return ID{GUID: [16]byte(raw), IsGUID: true}, true
}
