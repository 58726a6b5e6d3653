package expiry

import (
	"encoding/hex"
	"testing"
)

func TestStoredUsesKeepTheirBytes(t *testing.T) {
	for stored, use := range map[string]Use{
		"0000000000000009" + "0000000000000007": {Kept: 9, Last: 7},
		"0000000000000000" + "fffffffffffffffe": {Last: -2},
		"7fffffffffffffff" + "7fffffffffffffff": {Kept: Undated, Last: Undated},
		"0000000000000009" + "4000000000000005": {Kept: 9, Last: 9, Written: 5},
	} {
		entry := make([]byte, UseSize)
		use.Put(entry)
		if got := hex.EncodeToString(entry); got != stored || ReadUse(entry) != use {
			t.Errorf("%+v is written as %s, and read as %+v", use, got, ReadUse(entry))
		}
	}
}

func TestStoredTimesOfKeysKeepTheirBytes(t *testing.T) {
	for stored, use := range map[string]Use{
		"8000000000000007":                      {Last: 7},
		"8000000000000007" + "8000000000000005": {Last: 7, Written: 5},
	} {
		value := appendUsed(nil, use)
		if got, err := readUsed(value); hex.EncodeToString(value) != stored || got != use || err != nil {
			t.Errorf("%+v is written as %x, and read as %+v (%v)", use, value, got, err)
		}
	}
}
