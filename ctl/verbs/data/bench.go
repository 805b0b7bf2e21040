package data

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/bench"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

type benchOptions struct {
	Target func() (endpoints []string, token string, err error)
	IO     *iostreams.Streams
	Out    *output.Printer

	Load bench.Options
}

// NewBenchCmd makes "tidalctl bench".
func NewBenchCmd(f *kit.Factory) *cobra.Command {
	f.Prints("bench", "Benchmark results: bench.", bench.Report{})
	o := &benchOptions{Target: f.Target, IO: f.IO}
	op := string(bench.OpSignals)
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Benchmark the cluster's throughput and latency",
		Long: `Benchmark the cluster's throughput and latency. The load is closed-loop: each client waits
for a response before sending its next request. Clients are spread across the endpoints, and
the results show one row per endpoint and a total.

The benchmark writes items named bench-0, bench-1, … and signals for them, and does not
remove them afterwards.

  --op items    one item per request
  --op signals  one signal per request
  --op ingest   one stream per client, with up to 256 unacknowledged signals
  --op feed     GET /feed?limit=20

Exit 0: some requests succeeded; the table shows the error count. 1: no request
succeeded. 7: no endpoint responded.`,
		Example: `  tidalctl bench --clients 64 --for 10s
  tidalctl --endpoint http://127.0.0.1:9501 bench --op ingest --clients 8 --keys zipf -o json`,
		Annotations: ctl.ImpactChange.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.MayChange(); err != nil { // it asks nothing, except the name of a protected cluster
				return ctl.Failed("nothing was measured", err)
			}
			o.Out, o.Load.Op = f.Printer(), bench.Op(op)
			o.Load.Wrap = f.Traced
			credentials, _ := f.Selection().Credentials() // o.Target returns the error
			o.Load.TLS = credentials.TLS
			return runBench(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&op, "op", op, "what each client does: items|signals|ingest|feed")
	flags.IntVar(&o.Load.Clients, "clients", 16, "number of clients, 1 to 10000")
	flags.IntVar(&o.Load.Size, "size", 0, "additional `bytes` in each record; at most 256 for signals")
	flags.DurationVar(&o.Load.For, "for", 5*time.Second, "how long to run")
	flags.StringVar(&o.Load.Ack, "ack", "quorum", "write acknowledgement level: quorum|leader")
	flags.StringVar(&o.Load.Keys, "keys", "uniform", "key distribution: uniform|zipf")
	flags.StringVar(&o.Load.Collection, "collection", "", "the `name` of the collection to use; it must exist (default: default)")
	flags.IntVar(&o.Load.Space, "items", 100_000, "number of distinct items")
	kit.FlagWords(cmd, "op", bench.Ops()...)
	kit.FlagWords(cmd, "ack", "quorum", "leader")
	kit.FlagWords(cmd, "keys", "uniform", "zipf")
	f.OfferCollections().Complete(cmd, "collection")
	return f.WithPreview(cmd, func(ctx context.Context, _ []string) ([]api.Check, error) {
		o.Load.Op = bench.Op(op)
		return o.preview(ctx, f)
	})
}

// validate adds the endpoints to the load, and refuses one that cannot run.
func (o *benchOptions) validate() (err error) {
	o.Load.Endpoints, o.Load.Token, err = o.Target()
	if err != nil {
		return ctl.Failed("nothing was measured", err)
	}
	if err := o.Load.Validate(); err != nil {
		return kit.BadArgument(err.Error(), "tidalctl bench --clients 64 --for 10s")
	}
	return nil
}

func runBench(ctx context.Context, o *benchOptions) error {
	if err := o.validate(); err != nil {
		return err
	}
	if o.IO.ErrTTY {
		o.Load.Progress = func(sent uint64, of time.Duration) {
			_, _ = fmt.Fprintf(o.IO.Notes, "\r\033[K%s of %s: %d done, %.0f/s", of.Round(time.Second), o.Load.For, sent, float64(sent)/of.Seconds())
		}
		defer func() { _, _ = fmt.Fprint(o.IO.Notes, "\r\033[K") }()
	}
	report, err := bench.Run(ctx, o.Load)
	if err != nil {
		return ctl.Failed("nothing was measured", err)
	}
	if ctx.Err() != nil {
		const what = "the measurement was interrupted"
		if o.Load.Op == bench.OpFeed {
			return ctl.Failed(what, context.Cause(ctx))
		}
		return kit.Halfway(what, context.Cause(ctx), "acknowledged writes remain in the collection")
	}
	if err := o.Out.Print(benchDocument(report)); err != nil {
		return err
	}
	return measured(report)
}

// measured is the exit of a measurement that was printed: where no request succeeded there was none.
func measured(r bench.Report) error {
	sum := r.Rows[len(r.Rows)-1]
	switch {
	case sum.Operations > 0 || sum.Errors == 0:
		return nil
	case sum.ByError[bench.Unreached] == sum.Errors:
		return kit.ExitWith(exitcode.Unreachable)
	}
	return kit.ExitWith(exitcode.Failed)
}

func benchDocument(r bench.Report) output.Document {
	return output.Document{Kind: "bench", Value: r, Names: kit.NamesOf(r.Rows, func(row bench.Row) string { return row.Endpoint }), View: func(bool) output.View {
		t := kit.Table("ENDPOINT", "CLIENTS>", "PER SECOND>", "P50>", "P99>", "MAX>", "ERRORS>")
		var notes []string
		for _, row := range r.Rows {
			kit.AddRow(&t,
				row.Endpoint, strconv.Itoa(row.Clients), fmt.Sprintf("%.0f", row.PerSecond),
				ms(row.P50MS), ms(row.P99MS), ms(row.MaxMS), strconv.FormatUint(row.Errors, 10),
			)
		}
		last := r.Rows[len(r.Rows)-1]
		for _, kind := range slices.Sorted(maps.Keys(last.ByError)) {
			notes = append(notes, fmt.Sprintf("%d errors: %s", last.ByError[kind], kind))
		}
		return output.View{
			Headline: fmt.Sprintf("%s for %s, %s keys, ack %s", r.Op, r.Took.Round(10*time.Millisecond), r.Keys, r.Ack),
			Notes:    notes, Sections: []output.Section{t},
		}
	}}
}

func ms(v float64) string { return fmt.Sprintf("%.2fms", v) }

func (o *benchOptions) preview(ctx context.Context, f *kit.Factory) ([]api.Check, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	c, err := f.Connect()
	if err != nil {
		return nil, err
	}
	l := o.Load
	collection := cmp.Or(l.Collection, "default")
	if _, _, err := c.Search(ctx, url.Values{"collection": {collection}, "limit": {"1"}}); err != nil {
		return nil, err
	}
	return []api.Check{
		kit.Passed("collection", "the collection %s exists", collection),
		kit.Effect("%s would send %s requests for %s; the items that they write, bench-0 and up, would remain", words.Plural(l.Clients, "client"), l.Op, l.For),
	}, nil
}
