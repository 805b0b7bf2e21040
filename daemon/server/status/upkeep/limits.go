package upkeep

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// Limits returns the counts of a state that have a fixed limit.
func Limits(view *state.View) ([]api.Limit, error) {
	schemas, schemasErr := apply.LoadSchemas(view)
	hub, hubErr := apply.Hub(view)
	failure := errors.Join(schemasErr, hubErr)

	collections := slices.Sorted(maps.Keys(schemas))
	highest := func(name string, limit uint64, count func(*state.View, entity.CollectionID) (uint64, error)) api.Limit {
		l := api.Limit{Name: name, Limit: limit}
		for _, c := range collections {
			used, err := count(view, schemas[c].ID)
			failure = errors.Join(failure, err)
			if used > l.Used {
				l.Used = used
				l.Collection = c
			}
		}
		return l
	}

	all := []api.Limit{
		{Name: api.LimitCollections, Used: uint64(len(schemas)), Limit: entity.MaxCollections},
		{Name: api.LimitHubClusters, Used: hub.Clusters, Limit: entity.MaxHubClusters},
		highest(api.LimitItemNumbers, math.MaxUint32, countNumbers),
		highest(api.LimitItemAliases, entity.FirstAlias, countAliases),
	}
	return all, failure
}

func countNumbers(view *state.View, c entity.CollectionID) (uint64, error) {
	record, ok, err := view.Get(entity.IndexKey(c))
	if !ok || err != nil {
		return 0, err
	}
	index, err := entity.DecodeIndex(record)
	return uint64(index.Next - 1), err // Next wraps to 0 after the last number.
}

func countAliases(view *state.View, c entity.CollectionID) (uint64, error) {
	record, _, err := view.Get(entity.AliasCountKey(c))
	d := fields.MakeReader(record) // An absent record reads as 0.
	return uint64(d.U32()), err
}

// RunLimits keeps the result of measure current until ctx ends. It is separate from Run, because measure may wait for the disk.
func (m *Monitor) RunLimits(ctx context.Context, measure func() ([]api.Limit, error)) {
	for pause := time.Duration(0); beat.Sleep(ctx, pause); {
		pause = countEvery
		limits, err := measure()
		if err != nil { // The replica is closed or has failed, and the status shows why.
			limits = nil
			pause = time.Second
		}

		m.mu.Lock()
		m.limits = limits
		m.mu.Unlock()
	}
}

// ExportLimits registers the limit usage metric.
func (m *Monitor) ExportLimits(to prometheus.Registerer) {
	for _, name := range []string{api.LimitItemNumbers, api.LimitItemAliases, api.LimitCollections, api.LimitHubClusters} {
		set := metric.Set{Registerer: to, Labels: prometheus.Labels{"limit": name}}
		set.GaugeFunc("tidal_member_limit_used_ratio", "Fraction of a fixed limit that is in use, or 0 if it does not apply or is unknown.", func() float64 {
			for _, l := range m.Report().Limits {
				if l.Name == name {
					return float64(l.Used) / float64(l.Limit)
				}
			}
			return 0
		})
	}
}
