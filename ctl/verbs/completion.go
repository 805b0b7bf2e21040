package verbs

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// Shells lists the shells that there are completions for.
func Shells() []string { return []string{"bash", "zsh", "fish", "powershell"} }

func newCompletionCmd(f *kit.Factory) *cobra.Command {
	return &cobra.Command{
		Use:   "completion " + strings.Join(Shells(), "|"),
		Short: "Print the completion script for a shell",
		Long: `Print the completion script for a shell.

To enable completion in every new shell, run the lines for your shell once:

  bash        echo 'eval "$(tidalctl completion bash)"' >> ~/.bashrc
  zsh         echo 'autoload -U compinit && compinit -i' >> ~/.zshrc
              echo 'source <(tidalctl completion zsh)' >> ~/.zshrc
  fish        mkdir -p ~/.config/fish/completions
              tidalctl completion fish >~/.config/fish/completions/tidalctl.fish
  powershell  mkdir -Force (Split-Path $PROFILE)
              tidalctl completion powershell >> $PROFILE

Besides commands and flags, Tab completes members, shards, change feeds, collections,
operations, faults, drills, contexts and backups. It waits at most 300 ms for the cluster,
and omits names that would need shell quoting.`,
		Example:     "  source <(tidalctl completion bash)",
		Annotations: ctl.ImpactRead.Annotation(),
		ValidArgs:   Shells(),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("specify one shell: %s", strings.Join(Shells(), ", "))
			}
			if err := cobra.OnlyValidArgs(cmd, args); err != nil {
				return fmt.Errorf("no completion for %q; supported shells: %s", args[0], strings.Join(Shells(), ", "))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return WriteCompletion(cmd.Root(), args[0], f.IO.Out)
		},
	}
}

// bashAlone replaces the one function of cobra's script that needs the package bash-completion, which many machines lack.
// bash splits words at "=" and ":", so the function splits the line itself.
const bashAlone = `
# This definition also works without the package bash-completion.
__tidalctl_init_completion()
{
    COMPREPLY=()
    if declare -F _get_comp_words_by_ref >/dev/null 2>&1; then
        _get_comp_words_by_ref "$@" cur prev words cword
        return
    fi
    local line=${COMP_LINE:0:COMP_POINT}
    IFS=$' \t' read -r -a words <<<"$line"
    if [[ $line == *[[:space:]] ]]; then
        words+=("")
    fi
    cword=$((${#words[@]} - 1))
    cur=${words[cword]}
    prev=${words[cword-1]}
}
`

// writeWithShortFlags corrects a script of cobra that takes everything up to the last "=" for the name of a flag, and so
// completes nothing in --for=member=NAME.
func writeWithShortFlags(w io.Writer, generate func(io.Writer) error) error {
	var script strings.Builder
	if err := generate(&script); err != nil {
		return err
	}
	_, err := io.WriteString(w, strings.ReplaceAll(script.String(), `'-.*='`, `'^-[^=]*='`))
	return err
}

// WriteCompletion writes the completion script of root for one of Shells.
func WriteCompletion(root *cobra.Command, shell string, w io.Writer) error {
	switch shell {
	case "bash":
		if err := root.GenBashCompletionV2(w, true); err != nil {
			return err
		}
		_, err := io.WriteString(w, bashAlone)
		return err
	case "zsh":
		return writeWithShortFlags(w, root.GenZshCompletion)
	case "fish":
		return writeWithShortFlags(w, func(w io.Writer) error { return root.GenFishCompletion(w, true) })
	case "powershell":
		return root.GenPowerShellCompletionWithDesc(w)
	}
	return fmt.Errorf("no completion for %q", shell)
}
