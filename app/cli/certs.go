package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/internal/tool/certs"
)

// This file is weir certs, which creates TLS certificates for trying out a cluster.

func newCerts() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "certs",
		Short:   "Make certificates for the instances of a job",
		Long:    "Creates certificates with which the instances of a job authenticate each other, for trials.",
		Example: "  weir certs init certs --name weir-0 --name weir-1 --name weir-2",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCertsInit())
	return cmd
}

const day = 24 * time.Hour

func newCertsInit() *cobra.Command {
	var o certs.Options
	var days int
	cmd := &cobra.Command{
		Use:   "init DIR --name NAME...",
		Short: "Make an authority and a certificate for each instance",
		Long: `Creates a certificate authority in a directory, and a certificate with its key for each instance that is named. Run it again with further
names to add instances: the authority and the certificates that are there stay. To replace one, remove its two files first.

Each certificate carries the name of its instance, localhost and the role, which is what instances ask of each other beside
the authority. Anyone who has ca.key can issue more certificates: keep it away from the instances.`,
		Example: `  weir certs init certs --name weir-0 --name weir-1 --name weir-2
  weir certs init certs --name weir-3`,
		Args: arguments(cobra.ExactArgs(1)),
	}
	cmd.Flags().StringArrayVar(&o.Names, "name", nil, "host name of an instance; give it once for each")
	cmd.Flags().StringVar(&o.Role, "role", certs.DefaultRole, "DNS name that every certificate carries, cluster.tls.role")
	cmd.Flags().IntVar(&days, "days", 365, "days for which the instances' certificates are valid")
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if most := int(certs.MaxLife / day); days < 1 || days > most {
			return usageError{fmt.Errorf("--days %d cannot be, expected 1 to %d", days, most)}
		}
		o.Dir, o.Life, o.Now = args[0], time.Duration(days)*day, time.Now()
		authority, instances, err := certs.Make(o)
		switch {
		case errors.Is(err, certs.ErrOptions):
			return usageError{fmt.Errorf("%w; see %s --help", err, cmd.CommandPath())}
		case err != nil:
			return err
		case *output == "json":
			return writeJSON(cmd.OutOrStdout(), madeCerts{authority, instances, o.Role})
		}
		_, err = io.WriteString(cmd.OutOrStdout(), madeCerts{authority, instances, o.Role}.text())
		return err
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// madeCerts lists the files that weir certs init leaves in its directory.
type madeCerts struct {
	Authority certs.Pair   `json:"authority"`
	Instances []certs.Pair `json:"instances"`
	Role      string       `json:"role"`
}

// text lists the certificate files, and shows the configuration that uses them.
func (m madeCerts) text() string {
	var b strings.Builder
	for _, p := range append([]certs.Pair{m.Authority}, m.Instances...) {
		verb := "kept"
		if p.Made {
			verb = "made"
		}
		fmt.Fprintf(&b, "%s %s and %s, valid until %s\n", verb, p.Cert, p.Key, p.Until.UTC().Format(time.DateOnly))
	}
	first := m.Instances[0] // Make wants at least one
	fmt.Fprintf(&b, `
In the pipeline file of %s, and of the others with their own cert and key:

cluster:
  tls:
    cert: %s
    key: %s
    ca: %s
    role: %s
`, first.Name, first.Cert, first.Key, m.Authority.Cert, m.Role)
	return b.String()
}
