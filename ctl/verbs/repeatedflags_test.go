package verbs_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

func TestRepeatedFlags_NoCommandDropsASelection(t *testing.T) {
	t.Parallel()
	selecting := []string{"after", "as", "collection", "confirm", "filter", "from", "id", "item", "keep", "match", "member", "name", "prefix", "shard", "to", "user"}
	io, _, _ := iostreams.Test()

	checked := map[*pflag.Flag]bool{} // Some commands share their flags.
	walk(ctl.NewRoot(newFactory(t, io, nil), verbs.All), func(_ []string, cmd *cobra.Command) {
		cmd.LocalNonPersistentFlags().VisitAll(func(flag *pflag.Flag) {
			if !slices.Contains(selecting, flag.Name) || checked[flag] {
				return
			}
			values := []string{"17", "23"}
			if flag.Name == "filter" {
				values = []string{"a:17", "b:23"}
			}
			if err := cmd.Flags().Set(flag.Name, values[0]); err != nil {
				t.Fatalf("%s --%s: %v", cmd.CommandPath(), flag.Name, err)
			}

			checked[flag] = true
			isRefused := cmd.Flags().Set(flag.Name, values[1]) != nil
			if kept := flag.Value.String(); !isRefused && !strings.Contains(kept, "17") {
				t.Errorf("%s keeps only %s of two --%s flags", cmd.CommandPath(), kept, flag.Name)
			}
		})
	})
	if len(checked) < 50 {
		t.Errorf("only %d flags were checked", len(checked))
	}
}

func TestRepeatedFlags(t *testing.T) {
	t.Parallel()
	for line, refusal := range map[string]string{
		"users delete ada --collection films --collection books":     `--collection is given twice, as "films" and "books"`,
		"users delete ada --collection films --collection films":     "",
		"items delete --filter a:1 --filter b:2":                     "",
		"items delete --filter a:1 --filter=":                        "is empty",
		"status -o json -o yaml -c a -c b --timeout 1s --timeout 2s": "",
		"events --limit 10 --tail 20":                                "",
		"logs --since 1m --since 60s":                                "",
	} {
		io, _, _ := iostreams.Test()
		err := ctl.CheckLine(newFactory(t, io, nil), verbs.All, strings.Fields(line))
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("tidalctl %s: %v, want %q", line, err, refusal)
		}
	}
}
