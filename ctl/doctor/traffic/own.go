package traffic

import (
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// WithoutOwn returns a copy of members without the requests that tidalctl sends to monitor, operate and drill
// the cluster, which would drown out application traffic. It keeps data writes made on a user's behalf, and
// any row in which tidalctl's requests are failing.
func WithoutOwn(members []Member) []Member {
	// A failing row also keeps its successes, so that its error rate is correct.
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

// isOwn reports whether k is monitoring, administrative or drill traffic.
func isOwn(k api.RequestKind) bool {
	// These do not depend on the client, which may be a monitoring system.
	if strings.HasPrefix(k.Route, "GET /cluster/") || strings.HasPrefix(k.Collection, api.DrillPrefix) {
		return true
	}

	writesRecords := strings.HasPrefix(k.Route, "POST ") && k.Collection != "" && !strings.HasSuffix(k.Route, "/search")
	writesStream := k.Route == "POST /ingest" || k.Route == "POST /sources/{name}"
	return k.Tool && !writesRecords && !writesStream
}

// needsAttention reports whether k, a kind of tidalctl request, is a failure worth showing.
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
