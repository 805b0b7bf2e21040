package ctl

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/manual"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/daemon/api"
)

// help prints the help of cmd to Out: it was asked for, so it is data. cobra would need SetOut for
// that, which moves its own notices into the data of every command.
func (f *Factory) help(cmd *cobra.Command, _ []string) {
	io.WriteString(f.IO.Out, words.FitHelp(helpText(cmd)))
}

func helpText(cmd *cobra.Command) string {
	long := manual.Description(cmd)
	if isTopic(cmd) {
		return long + "\n"
	}
	text := strings.TrimRight(long, "\n") + "\n\n" + usageText(cmd) + "\n"
	if !cmd.HasParent() {
		return withoutDuplicates(cmd, text) + "\nHelp topics (\"tidalctl help TOPIC\"):\n  " + strings.Join(topicNames(), "|") + "\n"
	}
	if note := impactNote(cmd); note != "" {
		text += "\n" + note + "\n"
	}
	return text
}

// usageText returns the usage that cobra makes, with only the names of the flags that every command has.
func usageText(cmd *cobra.Command) string {
	var names []string
	cmd.InheritedFlags().VisitAll(func(flag *pflag.Flag) {
		switch {
		case flag.Hidden:
		case flag.Shorthand != "":
			names = append(names, "-"+flag.Shorthand+"/--"+flag.Name)
		default:
			names = append(names, "--"+flag.Name)
		}
	})

	explained := "Global Flags:\n" + manual.FlagUsages(cmd.InheritedFlags())
	named := `Global Flags (see "tidalctl --help"): ` + strings.Join(names, ", ")
	return strings.TrimRight(strings.Replace(manual.UsageText(cmd), explained, named, 1), "\n")
}

// topic is a page of help that belongs to no command.
type topic struct {
	name, short string
	text        func() string
}

func topics() []topic {
	return []topic{
		{"exit-codes", "The meaning of each exit code", exitCodesText},
		{"contexts", "Named cluster connections, and protected clusters", contextsText},
		{"environment", "Environment variables", environmentText},
		{"formatting", "Output formats, and what scripts can rely on", formattingText},
		{"safety", "Confirmations, safety checks, and the state after an error", safetyText},
		{"schemas", "JSON output schemas and their compatibility guarantees", schemasText},
		{"shortcuts", "Aliases for commands and flags", shortcutsText},
	}
}

func topicNames() []string {
	var names []string
	for _, t := range topics() {
		names = append(names, t.name)
	}
	return names
}

// topicKey marks a page of help; its value is not used.
const topicKey = "topic"

func isTopic(cmd *cobra.Command) bool {
	_, ok := cmd.Annotations[topicKey]
	return ok
}

// newHelpCmd returns the help command: of a command, or of a topic.
func (f *Factory) newHelpCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:         "help [COMMAND | TOPIC]",
		Short:       "Help about a command or a topic",
		Example:     "  tidalctl help members list\n  tidalctl help exit-codes",
		GroupID:     GroupClient,
		Annotations: ImpactRead.Annotation(),
		Args: func(cmd *cobra.Command, args []string) error {
			_, err := f.helpTarget(cmd, args)
			return err
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			target, err := f.helpTarget(cmd, args)
			if err != nil {
				return err
			}
			target.InitDefaultHelpFlag()
			return target.Help()
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			target, err := f.helpTarget(cmd, args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return subcommands(target), cobra.ShellCompDirectiveNoFileComp
		},
	}
	for _, t := range topics() {
		annotations := ImpactRead.Annotation()
		annotations[topicKey] = ""
		cmd.AddCommand(&cobra.Command{
			Use: t.name, Short: t.short, Long: t.text(), Annotations: annotations,
			RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		})
	}
	return cmd
}

// helpTarget returns the command that args name, of the whole tree.
func (f *Factory) helpTarget(help *cobra.Command, args []string) (*cobra.Command, error) {
	target := help.Root()
	for _, name := range args {
		next := child(target, name)
		if next == nil {
			return nil, f.noSuchCommand(target, []string{name})
		}
		target = next
	}
	return target, nil
}

func exitCodesText() string {
	var b strings.Builder
	b.WriteString(`Every command uses the same exit codes. Scripts should treat an unknown code as a
failure. Error messages also include the code's class.

  CODE  CLASS               MEANS
`)
	for _, c := range exitcode.Classes() {
		fmt.Fprintf(&b, "  %4d  %-18s  %s\n", c.Code, c.Class, c.Means)
	}
	b.WriteString("\nServer error codes, by exit code:\n\n")
	specs := api.Codes()
	for _, c := range exitcode.Classes() {
		line := fmt.Sprintf("  %4d ", c.Code)
		for _, spec := range specs {
			if spec.Exit != c.Code {
				continue
			}
			if len(line)+len(spec.Code) >= words.HelpWidth {
				b.WriteString(line + "\n")
				line = "       "
			}
			line += " " + string(spec.Code)
		}
		if line = strings.TrimRight(line, " "); len(line) > len("  nnnn") {
			b.WriteString(line + "\n")
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

func contextsText() string {
	return `A context is a named set of connection settings for a cluster. Contexts are stored in
~/.config/tidalctl/config.yaml (or under $XDG_CONFIG_HOME):

  version: 1
  current_context: stage
  contexts:
    - name: stage
      endpoints: [http://stage-1:9501, http://stage-2:9501]
    - name: prod
      endpoints: [https://db-1:9501, https://db-2:9501, https://db-3:9501]
      token_file: prod.key          # relative to this file's directory
      tls: {ca_file: ca.pem, cert_file: client.pem, key_file: client.key}
      backup: /backups/prod         # default backup store; doctor checks it
      # Encrypts backups, like backup_recipients: [age1...]
      backup_recipients_file: prod.recipients
      protected: true               # changes require the flag "-c prod"

The order of precedence is: -c NAME, --endpoint, ` + contexts.EnvEndpoints + `, ` + contexts.EnvContext + `,
current_context, and finally the context of the member that "tidalctl start" started on this
machine. When combined with -c, --endpoint replaces only the context's endpoints. A bare HOST:PORT
uses the context's scheme, and also its credentials if it is one of the context's endpoints.

"tidalctl context add NAME URL..." creates a context, and "tidalctl context remove NAME" removes
it. "tidalctl context list" lists all contexts, and "tidalctl context use NAME" sets current_context.`
}

func environmentText() string {
	return `tidalctl reads the following environment variables. Flags take precedence over them.

  ` + contexts.EnvEndpoints + `   comma-separated URLs of members; --endpoint overrides them.
                       Default: ` + strings.Join(contexts.DefaultEndpoints(), ",\n                       ") + `
                       (the "tidald dev" cluster)
  ` + contexts.EnvTokenFile + `  the file that contains the API key. Keys are never passed in flags.
  ` + contexts.EnvMemberKey + `        the key itself, as tidald reads it; used only if there is no token file or
                       context, and all endpoints are on loopback
  ` + contexts.EnvCAFile + `     the cluster's CA certificates, in PEM format. Default: the
                       system trust store.
  ` + contexts.EnvCertFile + `, ` + contexts.EnvKeyFile + `
                       the client certificate and its key, for a cluster that requires mTLS
  ` + contexts.EnvContext + `     the context to use if neither -c nor endpoints are given; see "tidalctl help contexts"
  ` + contexts.EnvConfig + `      the contexts file
  TIDAL_CONFIG         the local member's tidal.yaml, used by start, join and
                       bundle install. Default: in /etc/tidal, or ~/.config/tidal.
  ` + envNoInput + `    if set, never prompt for confirmation (also implied by CI)
  NO_COLOR             if set, disables colour
  FORCE_COLOR          enables colour even in a pipe; 0 or false disables it. CLICOLOR_FORCE does the same.
  CLICOLOR, TERM       CLICOLOR=0 and TERM=dumb disable colour
  LC_ALL, LC_CTYPE, LANG
                       a non-UTF-8 locale implies --ascii; a Chinese, Japanese or Korean locale
                       implies it only in full-screen views. If no locale is set, macOS and
                       Windows default to UTF-8.
  XDG_STATE_HOME       where tidalctl keeps drill history and its own crash reports
  XDG_CACHE_HOME       where shell completion caches the member list for ten seconds
  HTTP_PROXY, HTTPS_PROXY, NO_PROXY
                       the standard proxy settings`
}

func formattingText() string {
	return `The output formats (-o) are ` + strings.Join(output.Formats(), ", ") + `.

  table, wide   for people: the cluster's health, then a row for every known member, whether it
                responded or not. "?" is an unknown value, and "<=125" means at most 125. Columns
                may change between versions. Piped output is never coloured or truncated.
  json, yaml    for scripts: a single document that includes its schema name, such as
                "tidalctl.status/v1". Within a version, fields are only added. Unknown values are
                null. Ids are strings, timestamps are RFC 3339 in UTC, duration fields end in _ms,
                and size fields in _bytes.
  name          only the names, one per line
  template=…    a Go template that is applied to the JSON document:
                  tidalctl status -o 'template={{.leader}} {{.term}}'
                The "json" function prints a value as JSON: {{json .regions}}

Control characters in user data, including bidirectional overrides, are escaped in
every format. JSON, YAML and the "json" function preserve the exact value. In a pipe, a template
preserves a value's line breaks and tabs as long as it contains no other control characters.

--json is short for -o json. With --no-headers, stdout contains only the table's rows, and nothing
for an empty list. Notes go to stderr, as does the cluster's health unless it is ok.

Data is written to stdout, everything else to stderr. With -o json and without -v, stderr contains
nothing but errors, each as one line of JSON with the schema "tidalctl.error/v1".

After five seconds without output, a command reports on stderr what it is waiting for, such as an
unresponsive member, and then repeats that once a minute. -o json turns this off.

-v logs each request to a member on stderr: the method, the URL, the status, the time until the
response began, and the request id. It never shows other headers or bodies.

If a result is incomplete, for example because a shard did not respond or items are not indexed
yet, a warning is written to stderr in every format. With -o json, the warning is a JSON error line
with the code "incomplete" and exit code 0.`
}

func safetyText() string {
	return `Each command's help shows its impact.

  read     changes nothing
  change   can be undone. The command prompts for y/N; --yes skips the prompt.
  destroy  cannot be undone. The command prompts for its target's name; --confirm=NAME
           skips the prompt.
  fault    disrupts the cluster on purpose, for a limited time

Without a terminal, a command that needs confirmation exits with code 64 and changes
nothing unless you pass its flag. The member that makes a change first checks
that it is safe, and refuses it otherwise (exit code 6).

Every command that changes something accepts --yes, but its help lists the flag only if it has
an effect there. It never replaces --confirm=NAME.

These commands also accept --dry-run, which shows the checks and the effect without changing
anything. If the change would be refused, the dry run exits with the same code. With -o json,
its output includes a "checks" list.

Every error states whether anything changed: "nothing changed", "changed, but", or
"unknown". If the response to a change is lost, tidalctl looks up the operation by its
id. The outcome is unknown (exit code 9) only if that lookup fails too. Retrying the request
with the same id never applies the change twice.

tidalctl sends data only to the cluster's members, and to destinations that you specify, such as a
backup store or a webhook. Keys are read from files and never printed.`
}

func schemasText() string {
	return `Every document printed by -o json and -o yaml begins with its schema name, such as
"tidalctl.status/v1". "tidalctl schema" lists the schemas, and "tidalctl schema status"
prints one as a JSON Schema (draft 2020-12).

Within version 1:
  - fields keep their name, type and meaning
  - new fields and enum values (levels, codes, kinds, roles) can be added
  - null means unknown; an unknown value is never 0

Commands that print several documents (events, status --watch) print one per line.
With -o json, an error is one line on stderr; "tidalctl schema error" prints its schema.`
}

func shortcutsText() string {
	var b strings.Builder
	b.WriteString("The command names in each row are interchangeable:\n\n")
	for _, row := range synonyms {
		b.WriteString("  " + strings.Join(row, ", ") + "\n")
	}
	b.WriteString(`
Nouns can be singular or plural, and a noun on its own runs its list command: "tidalctl member" is
"tidalctl members list". The exception is "feed", which would be ambiguous: "tidalctl
recommend" shows a user's personalized feed, and "tidalctl feeds" manages change feeds.

In commands that have these flags, -y means --yes; -f, -w and --watch mean --follow; and
--tail means --limit. All durations accept days and weeks, such as 1d12h or 2w.`)
	return b.String()
}
