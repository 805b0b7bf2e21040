package about

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/former"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// formerLines holds the key file lines for previous secrets, and their expiry time.
type formerLines struct {
	Lines []string  `json:"lines"`
	Until time.Time `json:"until"`
}

// formerOptions are the flags of keys former.
type formerOptions struct{ oldFile, name, newFile string }

func newKeysFormerCmd(f *kit.Factory) *cobra.Command {
	f.Prints("former-secrets", "Key file lines for previous secrets: keys former.", formerLines{})
	var o formerOptions
	cmd := &cobra.Command{
		Use:   "former --old FILE --new FILE",
		Short: "Keep idempotency keys valid after replacing a secret",
		Long: `Print a line for the members' key file that links an API key to its previous secret. With
this line in place, a write sent with the old secret and retried with the new one is applied
only once. The line grants no access, and expires after 48 hours. Each FILE holds a single
client key, as for --token-file. You only need this when you replace a key by hand:
"tidalctl rotate api-key" adds the line for you.

To replay writes into a cluster that has different keys, pass the original cluster's key file
as --old, and add --name. The command then prints a line for each of that key's secrets,
including any from a recent or unfinished rotation.`,
		Example: "  tidalctl keys former --old gateway-old.key --new gateway.key\n" +
			"  tidalctl keys former --old old/api.keys --name gateway --new gateway.key",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(*cobra.Command, []string) error {
			a, err := o.seal(time.Now())
			if err != nil {
				return err
			}

			// The output is meant to be appended to a file, so skip the table formatting.
			out := *f.Printer()
			if out.Format.Name == output.Table || out.Format.Name == output.Wide {
				out.Format = output.Format{Name: output.Name}
			}
			return out.Print(output.Document{Kind: "former-secrets", Value: a, Names: a.Lines})
		},
	}
	cmd.Flags().StringVar(&o.oldFile, "old", "", "read the previous secret from this `FILE`")
	cmd.Flags().StringVar(&o.name, "name", "", "the `NAME` of the key, if --old is the members' key file")
	cmd.Flags().StringVar(&o.newFile, "new", "", "read the new secret from this `FILE`")
	kit.FlagFiles(cmd, "old", "new")
	return cmd
}

// seal returns a line for each old secret.
func (o formerOptions) seal(now time.Time) (a formerLines, err error) {
	if o.oldFile == "" || o.newFile == "" {
		return a, kit.BadArgument("the command needs --old FILE and --new FILE")
	}

	replaced, err := o.readOld()
	if err != nil {
		return a, err
	}
	successor, err := readClientKey("new", o.newFile)
	if err != nil {
		return a, err
	}

	for _, secret := range replaced {
		if secret != successor {
			sealed := former.Seal(secret, successor, now)
			a.Lines = append(a.Lines, sealed.Line())
			a.Until = sealed.Until
		}
	}
	if len(a.Lines) == 0 {
		return a, kit.BadArgument(fmt.Sprintf("%s and %s have the same secret, so no line is needed", o.oldFile, o.newFile))
	}
	return a, nil
}

// readOld returns the secrets being replaced. Errors never include a secret.
func (o formerOptions) readOld() ([]string, error) {
	if o.name == "" {
		secret, err := readClientKey("old", o.oldFile)
		return []string{secret}, err
	}

	text, err := keyfile.Read(o.oldFile, keyfile.MaxBytes)
	if err != nil {
		return nil, kit.BadArgument("--old: " + err.Error())
	}
	keys, err := auth.ParseKeys(text)
	if err != nil {
		return nil, kit.BadArgument(fmt.Sprintf("--old %s: %v", o.oldFile, err))
	}

	secrets := keys.SecretsOf(o.name)
	if len(secrets) == 0 {
		return nil, kit.BadArgument(fmt.Sprintf("--old %s has no key %q; with --name, the file must be the members' key file", o.oldFile, o.name))
	}
	return secrets, nil
}

// readClientKey reads the secret in file. flag is used in errors, which never include the secret.
func readClientKey(flag, file string) (string, error) {
	text, err := keyfile.Read(file, keyfile.MaxBytes)
	if err != nil {
		return "", kit.BadArgument(fmt.Sprintf("--%s: %v", flag, err))
	}
	if err := keyfile.CheckEncoding(string(text)); err != nil {
		return "", kit.BadArgument(fmt.Sprintf("--%s %s: %v", flag, file, err))
	}

	secret := keyfile.ClientKey(text)
	if secret == "" || strings.ContainsFunc(secret, unicode.IsSpace) {
		expected := "expected a bare key, or one line of the form NAME ROLES KEY"
		if flag == "old" {
			expected += "; for the members' key file, add --name"
		}
		return "", kit.BadArgument(fmt.Sprintf("--%s %s: %s", flag, file, expected))
	}
	return secret, nil
}
