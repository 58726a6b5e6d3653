package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/sidecar"
)

// consentFlags holds the flags of weir run that accept the effects of an edit, such as the loss of an
// operator's state. Commands such as weir plan --against and weir upgrade take the same flags, to
// check in advance whether a start with them would be refused.
type consentFlags struct {
	dropState, acceptNulls, sameKeys, acceptLoss []string
}

func (c *consentFlags) addFlags(f *pflag.FlagSet) {
	f.StringSliceVar(&c.dropState, "drop-state", nil, "the instances are started with this --drop-state")
	f.StringSliceVar(&c.acceptNulls, "accept-nulls", nil, "the instances are started with this --accept-nulls")
	f.StringSliceVar(&c.sameKeys, "same-keys", nil, "the instances are started with this --same-keys")
	f.StringSliceVar(&c.acceptLoss, "accept-loss", nil, "the instances are started with this --accept-loss")
}

func (c *consentFlags) isGiven() bool {
	return len(slices.Concat(c.dropState, c.acceptNulls, c.sameKeys, c.acceptLoss)) > 0
}

func (c *consentFlags) applyTo(s *sidecar.Settings) {
	s.Restore = sidecar.Restore{DropState: c.dropState, SameKeys: c.sameKeys, AcceptNulls: c.acceptNulls}
	s.AcceptLoss = c.acceptLoss
	warnOfBareConsents(s)
}

// warnOfBareConsents logs the values that name no incident. They are no error, because one that is
// left in a manifest must not keep the job from starting.
func warnOfBareConsents(s *sidecar.Settings) {
	for _, value := range slices.Concat(s.Restore.DropState, s.Restore.AcceptNulls, s.Restore.SameKeys, s.AcceptLoss) {
		if _, id := consent.Split(value); id == "" {
			s.Logger.Warn("ignoring a consent that names no incident; a refusal prints it as NAME@ID", "value", value)
		}
	}
}

// withBareConsent adds to a refusal the form of its flag for the releases that know no IDs.
func withBareConsent(refusal error) error {
	flag, values, _ := strings.Cut(override("run", refusal), "=")
	names := consent.Mentioned(strings.Split(values, ","))
	if len(names) == 0 {
		return refusal
	}
	return fmt.Errorf("%w; instances of the earlier release take %s=%s, without the ID",
		refusal, flag, strings.Join(names, ","))
}
