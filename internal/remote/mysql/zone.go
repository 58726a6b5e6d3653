package mysql

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/zone"
)

// javaZones has Java's short names of zones. It lacks those by which people often mean another zone
// than Java does, such as CST, which is Chicago in Java, and BST, which is Dhaka.
var javaZones = map[string]string{
	"AET": "Australia/Sydney", "AGT": "America/Argentina/Buenos_Aires", "BET": "America/Sao_Paulo",
	"CAT": "Africa/Harare", "CNT": "America/St_Johns", "CTT": "Asia/Shanghai", "EAT": "Africa/Addis_Ababa",
	"IET": "America/Indiana/Indianapolis", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
	"PLT": "Asia/Karachi", "PNT": "America/Phoenix", "PRT": "America/Puerto_Rico", "PST": "America/Los_Angeles",
	"VST": "Asia/Ho_Chi_Minh",
}

// parseZone reads the zone of a URL. It returns nil for the server's zone.
func parseZone(name string) (*time.Location, error) {
	if strings.EqualFold(name, "SERVER") {
		return nil, nil
	}
	location, err := zone.Load(cmp.Or(javaZones[name], name))
	if err != nil {
		return nil, errors.New("has an ambiguous or unknown time zone in connectionTimeZone or serverTimezone, " +
			"expected one such as UTC, Asia/Shanghai, GMT%2B8 or SERVER")
	}
	return location, nil
}

// ServerZone returns the zone of a server from its variables time_zone and system_time_zone.
func ServerZone(setting, system string) (*time.Location, error) {
	name := setting
	if setting == "SYSTEM" {
		name = system
	}

	// With SYSTEM, the server gives only the abbreviation that the machine's zone has in the current
	// season. Even GMT may be London in winter, so only UTC is accepted.
	location, err := zone.Load(name)
	if err != nil || setting == "SYSTEM" && system != "UTC" {
		return nil, fmt.Errorf("the server calls its time zone %q, which does not identify one; "+
			"replace SERVER in the URL with the name of that zone, such as connectionTimeZone=Asia/Shanghai", name)
	}
	return location, nil
}
