package site

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
)

const mebibyte = 1 << 20

// A resource is a quantity that is checked for leaks. It must level off when the numbers of items and active
// users are constant.
type resource struct {
	name    string
	measure func(s *site, m *member, metrics series) float64
	// noise is the amount of growth to ignore, in the resource's unit.
	noise float64
	// limit is a hard maximum, or 0 for none.
	limit float64
	// retained is set if the resource includes a week's worth of writes, and so only levels off after several
	// weeks.
	retained bool
}

var resources = []resource{
	{name: "MiB of memory", measure: metric("process_resident_memory_bytes", mebibyte), noise: 96, limit: chartMemory},
	{name: "goroutines", measure: metric("go_goroutines", 1), noise: 20},
	{name: "open files", measure: metric("process_open_fds", 1), noise: 20, retained: true},
	{name: "series", measure: func(_ *site, _ *member, metrics series) float64 { return float64(len(metrics)) }},
	{name: "KiB of disk", measure: func(s *site, m *member, _ series) float64 { return s.kibibytesIn(m.name) }, retained: true},
	{name: "KiB of backups", measure: func(s *site, _ *member, _ series) float64 { return s.kibibytesIn(store) }, retained: true},
}

// series holds a member's metric values, keyed by name and labels.
type series map[string]float64

// usage holds the maximum value across all members for each entry in resources.
type usage []float64

func (u usage) String() string {
	var parts []string
	for i, r := range resources {
		parts = append(parts, fmt.Sprintf("%.0f %s", u[i], r.name))
	}
	return strings.Join(parts, ", ")
}

func metric(name string, unit float64) func(*site, *member, series) float64 {
	return func(s *site, m *member, metrics series) float64 {
		value, ok := metrics[name]
		if !ok {
			s.fatalf("%s has no metric %s", m.name, name)
		}
		return value / unit
	}
}

func (s *site) scrape(m *member) series {
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+m.metrics+"/metrics", nil)
	s.must(err)
	_, text, err := roundTrip(&s.transport, req)
	s.must(err)

	metrics := series{}
	for line := range strings.Lines(string(text)) {
		if space := strings.LastIndexByte(line, ' '); space > 0 && line[0] != '#' {
			value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
			s.must(err)
			metrics[line[:space]] = value
		}
	}
	return metrics
}

func (s *site) kibibytesIn(dir string) float64 {
	var bytes int64
	s.must(s.eachFile(dir, func(path string) error {
		info, err := os.Stat(path)
		if err == nil {
			bytes += info.Size()
		}
		return err
	}))
	return float64(bytes) / 1024
}

func (s *site) measureResources() {
	today := make(usage, len(resources))
	for _, m := range s.members {
		metrics := s.scrape(m)
		for i, r := range resources {
			value := r.measure(s, m, metrics)
			if r.limit > 0 && value > r.limit {
				s.fatalf("%s has %.0f %s, and the limit is %.0f", m.name, value, r.name, r.limit)
			}
			today[i] = max(today[i], value)
		}
	}
	s.usage = append(s.usage, today)
}

func (s *site) checkGrowth() {
	weeksOld := s.plan.Ages && s.day >= 28
	for i, r := range resources {
		var values []float64
		for _, day := range s.usage {
			values = append(values, day[i])
		}
		if (weeksOld || !r.retained) && keepsGrowing(values, r.noise) {
			s.t.Errorf("the number of %s keeps growing: %.0f", r.name, values)
		}
	}
}

// keepsGrowing reports whether every value in the last quarter exceeds the first half's peak by more than 20%
// plus noise. Linear growth from zero exceeds it by 50%, whereas spikes from compactions, restarts and
// garbage collection do not last.
func keepsGrowing(values []float64, noise float64) bool {
	if len(values) < 4 {
		return false
	}
	peak := slices.Max(values[:len(values)/2])
	floor := slices.Min(values[len(values)*3/4:])
	return floor > 1.2*peak+noise
}
