package job

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
)

// Latest returns an up-to-date archive from which to build a cluster directory. archive comes from a single
// host, which may have missed a change, so Latest also reads the other hosts that it lists.
func Latest(ctx context.Context, runner *ssh.Runner, archive []byte) ([]byte, error) {
	first, err := setup.ReadSource("-", bytes.NewReader(archive))
	if err != nil || first.Origin == "" {
		return archive, err
	}

	var others []bundle.Member
	entries, _ := memberlist.Entries([]byte(first.List)) // Earlier versions store no list.
	for _, e := range entries {
		if e.Name != first.Member.Name {
			others = append(others, bundle.Member{Name: e.Name, HTTPAddr: e.HTTPAddr, GRPCAddr: e.GRPCAddr})
		}
	}

	read := make([]setup.Source, len(others))
	runner.Each(others, func(i int, m bundle.Member) {
		if files, err := runner.Archive(ctx, m); !ssh.IsUnreached(err) {
			read[i], _ = setup.ReadSource("-", bytes.NewReader(files)) // A host without files has nothing to add.
		}
	})
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}

	// As in a refresh, ignore hosts with local edits unless they are the only source.
	sources := slices.DeleteFunc(append(read, first), func(s setup.Source) bool {
		return s.Bundle == nil || s.Origin != first.Origin || len(s.Edited()) > 0
	})
	isKnown := !slices.ContainsFunc(sources, func(s setup.Source) bool { return !first.Knows(s.Edition) })
	hasTwin := slices.ContainsFunc(sources, func(s setup.Source) bool { return s.Edition == first.Edition })
	if isKnown && (len(first.Edited()) == 0 || !hasTwin) {
		return archive, nil
	}

	truth, err := setup.Combine(first.Cluster, sources, time.Now())
	if err != nil {
		return nil, err
	}
	mergeKeys(truth, sources)
	return truth.Encode()
}
