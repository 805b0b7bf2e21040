package about

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/auth/former"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// formerLine is a line of the key file that keeps a replaced secret, and its end.
type formerLine struct {
	Line  string    `json:"line"`
	Until time.Time `json:"until"`
}

func newKeysFormerCmd(f *kit.Factory) *cobra.Command {
	f.Prints("former-secret", "The line of a replaced secret: keys former.", formerLine{})
	var oldFile, newFile string
	cmd := &cobra.Command{
		Use:   "former --old FILE --new FILE",
		Short: "Print a line that keeps the idempotency keys of a replaced secret",
		Long: `Print a line for the members' key file. With that line, a write that was sent with the old
secret counts once if a client repeats it with the new secret. The line lets nobody in, and
has an effect for 48 hours. Each FILE is a client's file with one key, as for --token-file.

You need the line if you replace a key by hand, or catch up in a cluster with other keys.
"tidalctl rotate api-key" writes the line itself.`,
		Example:           "  (umask 077; tidalctl keys former --old gateway-old.key --new gateway.key >> api.keys)",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(*cobra.Command, []string) error {
			if oldFile == "" || newFile == "" {
				return kit.BadArgument("the line needs --old FILE and --new FILE")
			}

			replaced, err := readClientKey("old", oldFile)
			if err != nil {
				return err
			}
			successor, err := readClientKey("new", newFile)
			if err != nil {
				return err
			}
			if replaced == successor {
				return kit.BadArgument(fmt.Sprintf("%s and %s have the same secret", oldFile, newFile))
			}

			sealed := former.Seal(replaced, successor, time.Now())
			return printSecret(f, "former-secret", formerLine{Line: sealed.Line(), Until: sealed.Until}, sealed.Line())
		},
	}
	cmd.Flags().StringVar(&oldFile, "old", "", "the `FILE` with the secret that is replaced")
	cmd.Flags().StringVar(&newFile, "new", "", "the `FILE` with the secret that takes over")
	kit.FlagFiles(cmd, "old", "new")
	return cmd
}

// readClientKey returns the secret in the file of a flag. The errors contain no secret.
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
		return "", kit.BadArgument(fmt.Sprintf("--%s %s: expected a key alone, or one line NAME ROLES KEY", flag, file))
	}
	return secret, nil
}
