package traffic

import (
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// WithoutOwn returns the reports without the requests that tidalctl sends to watch, operate and drill a cluster, which would
// bury those of applications. The data that it writes for a user stays, and so does a row in which its requests fail.
// WithoutOwn does not change members.
func WithoutOwn(members []Member) []Member {
	// A failing row also keeps its successes, so that the share of failures is right.
	failing := map[Source]bool{}
	for _, m := range members {
		for _, row := range m.Rows {
			if isOwn(row.RequestKind) && needsAttention(row.RequestKind) {
				failing[SourceOf(row.RequestKind)] = true
			}
		}
	}
	hidden := func(k api.RequestKind) bool { return isOwn(k) && !failing[SourceOf(k)] }

	var kept []Member
	for _, m := range members {
		m.Rows = slices.DeleteFunc(slices.Clone(m.Rows), func(row api.RequestRow) bool { return hidden(row.RequestKind) })
		m.Latest = slices.DeleteFunc(slices.Clone(m.Latest), func(q api.Request) bool { return hidden(q.RequestKind) })
		kept = append(kept, m)
	}
	return kept
}

// isOwn reports whether requests serve to watch, operate or drill the cluster.
func isOwn(k api.RequestKind) bool {
	// These are also recognized on members of earlier releases, which do not set Tool.
	if strings.HasPrefix(k.Route, "GET /cluster/") || strings.HasPrefix(k.Collection, api.DrillPrefix) {
		return true
	}

	writesRecords := strings.HasPrefix(k.Route, "POST ") && k.Collection != "" && !strings.HasSuffix(k.Route, "/search")
	writesStream := k.Route == "POST /ingest" || k.Route == "POST /sources/{name}"
	return k.Tool && !writesRecords && !writesStream
}

// needsAttention reports whether requests of tidalctl have failed in a way that is worth a row.
func needsAttention(k api.RequestKind) bool {
	switch {
	case strings.HasPrefix(k.Collection, api.DrillPrefix): // A drill provokes errors, and reports them itself.
		return false
	case strings.Contains(k.Route, " /cluster/"): // A refused command has shown its reason, and dialogs repeat their dry runs.
		return k.Status == http.StatusUnauthorized || k.Code == api.CodeInternal
	}
	// Commands such as import ask whether a collection exists.
	return k.Status != 0 && k.Status != http.StatusNotFound && !Expected(k.Code)
}
