package ctl

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/manual"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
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
		return withoutDuplicates(cmd, text) + "\nTopics of \"tidalctl help\":\n  " + strings.Join(topicNames(), "|") + "\n"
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

	explained := "Global Flags:\n" + strings.TrimRight(cmd.InheritedFlags().FlagUsages(), "\n")
	named := `Global Flags (see "tidalctl --help"): ` + strings.Join(names, ", ")
	return strings.TrimRight(strings.Replace(cmd.UsageString(), explained, named, 1), "\n")
}

// topic is a page of help that belongs to no command.
type topic struct {
	name, short string
	text        func() string
}

func topics() []topic {
	return []topic{
		{"exit-codes", "The meaning of each exit code", exitCodesText},
		{"contexts", "Names for clusters, and protected clusters", contextsText},
		{"environment", "Environment variables", environmentText},
		{"formatting", "Output formats, and what scripts can rely on", formattingText},
		{"safety", "Confirmations, checks, and what an error has changed", safetyText},
		{"schemas", "The schemas of JSON documents, and how they can change", schemasText},
		{"shortcuts", "Other names of commands and flags", shortcutsText},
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
failure. The class of the code is also part of each error message.

  CODE  CLASS               MEANS
`)
	for _, c := range ExitClasses() {
		fmt.Fprintf(&b, "  %4d  %-18s  %s\n", c.Code, c.Class, c.Means)
	}
	b.WriteString("\nThe error codes of members, by exit code:\n\n")
	specs := api.Codes()
	for _, c := range ExitClasses() {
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
	return `A context is a name for a cluster. ~/.config/tidalctl/config.yaml ($XDG_CONFIG_HOME) has them:

  version: 1
  current_context: stage
  contexts:
    - name: stage
      endpoints: [http://stage-1:9501, http://stage-2:9501]
    - name: prod
      endpoints: [https://db-1:9501, https://db-2:9501, https://db-3:9501]
      token_file: prod.key          # relative to this file's directory
      tls: {ca_file: ca.pem, cert_file: client.pem, key_file: client.key}
      backup: /backups/prod         # the default of "backup"; doctor checks it
      # This encrypts backups, as backup_recipients: [age1...] does:
      backup_recipients_file: prod.recipients
      protected: true               # a change needs the flag "-c prod"

The first of these decides: -c NAME, --endpoint, ` + EnvEndpoints + `, ` + envContext + `,
current_context, the context of the member that "tidalctl start" has started on this machine.
With -c, --endpoint replaces only the endpoints of the context. HOST:PORT gets its scheme from
the context, and also its keys if it is one of the context's endpoints.

"tidalctl context add NAME URL..." writes a context, and "tidalctl context remove NAME" removes
it. "tidalctl context list" shows them, and "tidalctl context use NAME" sets current_context.`
}

func environmentText() string {
	return `tidalctl reads these variables. A flag takes precedence over its variable.

  ` + EnvEndpoints + `   URLs of members, separated by commas. --endpoint replaces them.
                       Default: ` + strings.Join(defaultEndpoints(), ",\n                       ") + `
                       (the cluster of "tidald dev")
  ` + envTokenFile + `  the file with the API key. Keys are never passed in flags.
  ` + envMemberKey + `        the key itself, as tidald reads it; used only without that file or
                       a context, and if all endpoints are on loopback
  ` + envCAFile + `     certificates of the cluster's authority, in PEM format. Default: the
                       authorities of the system.
  ` + envCertFile + `, ` + envKeyFile + `
                       the client certificate and its key, for a cluster that requires them
  ` + envContext + `     the context, if neither -c nor endpoints are given: tidalctl help contexts
  ` + envConfig + `      the file of contexts
  TIDAL_CONFIG         the tidal.yaml of the member on this machine, for start, join and
                       bundle install. Default: in /etc/tidal, or ~/.config/tidal.
  ` + envNoInput + `    any value: never ask for a confirmation (also implied by CI)
  NO_COLOR             any value: no colour
  FORCE_COLOR          colour even in a pipe; 0 or false: none. CLICOLOR_FORCE does the same.
  CLICOLOR, TERM       CLICOLOR=0 and TERM=dumb: no colour
  LC_ALL, LC_CTYPE, LANG
                       a locale that is not UTF-8 implies --ascii; with a Chinese, Japanese or
                       Korean one, it applies only to the full screen. Without a locale, macOS and
                       Windows have UTF-8.
  XDG_STATE_HOME       the directory for past drills and for reports about bugs in tidalctl
  XDG_CACHE_HOME       the directory in which completion caches the members for ten seconds
  HTTP_PROXY, HTTPS_PROXY, NO_PROXY
                       as usual`
}

func formattingText() string {
	return `The formats of -o are ` + strings.Join(output.Formats(), ", ") + `.

  table, wide   for reading: first the health, then a row for every known member, whether it
                responded or not. "?" is an unknown value, and "<=125" means at most 125. Columns
                may change between versions. In a pipe, nothing is coloured or cut.
  json, yaml    for scripts: one document, which contains the name of its schema, such as
                "tidalctl.status/v1". Within a version, fields are only added. Unknown values are
                null. Ids are strings, times are RFC 3339 in UTC, durations end in _ms, and sizes
                in _bytes.
  name          only the names, one on each line
  template=…    a Go template that is applied to the JSON document:
                  tidalctl status -o 'template={{.leader}} {{.term}}'
                The function "json" prints a part as JSON: {{json .regions}}

Control characters in users' text, including those that reverse its direction, are escaped in
every format. JSON, YAML and the function "json" keep the exact value. In a pipe, a template
keeps the line breaks and tabs of a value that has no other control character.

--json is -o json. With --no-headers, stdout has only the rows of a table, and nothing for an
empty list; remarks, and a health that is not ok, go to stderr.

Data is written to stdout, everything else to stderr. With -o json and without -v, stderr contains
nothing but errors, each as one line of JSON with the schema "tidalctl.error/v1".

A command that has waited in silence for five seconds says on stderr what it waits for, such as a
member that does not respond, and repeats that once a minute. With -o json it does not.

-v writes a line to stderr for each request to a member: the method, the URL, the status, the time
until the response began, and the id of the request. It shows no other header, and no body.

If a result is incomplete, for example because a shard did not respond or items are not indexed
yet, stderr says so, in every format. With -o json, it is such a line, with the code
"incomplete" and the exit code 0.`
}

func safetyText() string {
	return `The help of each command shows its impact.

  read     changes nothing
  change   can be undone. The command asks y/N, and --yes confirms it.
  destroy  cannot be undone. The command asks for the name of its target, and --confirm=NAME
           confirms it.
  fault    disturbs the cluster on purpose, for a limited time

Without a terminal, a command that needs a confirmation and does not find its flag ends
with exit code 64 and changes nothing. The member that makes a change checks first
whether it is safe, and refuses it otherwise (exit code 6).

Every command that changes something accepts --yes, which never replaces --confirm=NAME, and
--dry-run, which shows the checks and the effect, changes nothing, and ends with the exit code
of the refusal if there would be one. With -o json, its document has the list "checks".

Each error says whether anything has changed: "nothing changed", "changed, but", or
"unknown". If the response to a change is lost, tidalctl looks up the operation by its
id. Only if that fails too, the outcome is unknown (exit code 9). Repeating the request
with the same id never repeats the change.

tidalctl sends data only to the members of the cluster. Keys are read from files and
never printed.`
}

func schemasText() string {
	return `Every document of -o json and -o yaml begins with the name of its schema, such as
"tidalctl.status/v1". "tidalctl schema" lists the schemas, and "tidalctl schema status"
prints one as a JSON Schema (draft 2020-12).

Within version 1:
  - fields keep their name, type and meaning
  - fields and values of enumerations (levels, codes, kinds, roles) can be added
  - null means unknown; an unknown value is never 0

Commands that print several documents (events, status --watch) print one on each line.
With -o json, an error is one line on stderr; "tidalctl schema error" prints its schema.`
}

func shortcutsText() string {
	var b strings.Builder
	b.WriteString("A command that has one of the names in a row accepts them all:\n\n")
	for _, row := range synonyms {
		b.WriteString("  " + strings.Join(row, ", ") + "\n")
	}
	b.WriteString(`
A noun can be singular or plural, and lists if it stands alone: "tidalctl member" is
"tidalctl members list". Only "feed" is no command, because it has two meanings: "tidalctl
recommend" shows the ranked feed of a user, and "tidalctl feeds" manages change feeds.

Where a command has the flag, -y is --yes, -f is --follow, -w and --watch are --follow, and
--tail is --limit. Every duration can have days and weeks, such as 1d12h or 2w.`)
	return b.String()
}
