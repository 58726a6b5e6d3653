package jobstatus

import (
	"fmt"
	"slices"
)

// RefusedLogin is a broker that refuses each login of an instance.
type RefusedLogin struct {
	Instance string `json:"instance"`
	Broker   string `json:"broker"`
	// Seconds is the time from the first of these refusals to the last.
	Seconds float64 `json:"seconds"`
	// Error includes the broker's own message.
	Error string `json:"error"`
}

// setRefusedLogins replaces the entries of s for the instance of.Instance with the ones that this
// instance reports about itself in of. The entries for other instances stay as they are. It copies
// s.RefusedLogins first, because other copies of the status may share the array.
func (s *Status) setRefusedLogins(of *Status) {
	isOwn := func(r RefusedLogin) bool { return r.Instance == of.Instance }
	s.RefusedLogins = slices.DeleteFunc(slices.Clone(s.RefusedLogins), isOwn)
	for _, r := range of.RefusedLogins {
		if isOwn(r) {
			s.RefusedLogins = append(s.RefusedLogins, r)
		}
	}
}

// refusedLogin finds the longest run of refused logins. It ignores a short run, because a broker
// that limits the rate of logins refuses some for a moment whenever it restarts.
func refusedLogin(s *Status) *Diagnosis {
	var longest RefusedLogin
	for _, r := range s.RefusedLogins {
		if r.Seconds > longest.Seconds {
			longest = r
		}
	}
	if longest.Seconds < stallSeconds {
		return nil
	}
	return &Diagnosis{
		Level: Blocked,
		Text: fmt.Sprintf("Instance %s has not been able to log in at broker %s for %v: %s",
			longest.Instance, longest.Broker, rounded(longest.Seconds), quoted(longest.Error)),
		Advice: "Weir keeps trying. If the credentials have changed, renew their file, " +
			"or restart the instance with the new ones.",
	}
}
