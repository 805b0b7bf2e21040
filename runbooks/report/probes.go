package report

import (
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/runbooks"
)

// Each probe gets a titled panel below the latency panel.
const (
	probePitch  = 62.0
	probeHeight = 28.0
)

// panel is the vertical extent of a part of the chart.
type panel struct{ top, bottom float64 }

func probePanel(i int) panel {
	bottom := latencyBottom + probePitch*float64(i+1)
	return panel{bottom - probeHeight, bottom}
}

// panelsOf returns the chart's panels from top to bottom.
func panelsOf(r runbooks.Report) []panel {
	panels := []panel{{writesTop, writesBottom}, {latencyTop, latencyBottom}}
	for i := range r.Probes {
		panels = append(panels, probePanel(i))
	}
	return panels
}

// probe draws a thin line while a probe passes and a block while it fails, so that the two can be told apart
// without colour.
func (p *page) probe(t timeline, at panel, s runbooks.ProbeSeries) {
	const roomForLabel = 48
	middle := (at.top + at.bottom) / 2
	p.add(`<text class="title" x="%.0f" y="%.0f">%s</text>`, left, at.top-8, words.Shorten(s.Name, 110))
	p.add(`<rect class="passes" x="%.1f" y="%.0f" width="%.1f" height="4"/>`, t.x(s.From), middle-2, t.x(s.To)-t.x(s.From))

	for _, o := range s.Outages {
		from := t.x(o.From)
		width := max(2, t.x(o.To)-from)
		length := span(float64(o.To.Sub(o.From).Milliseconds()))
		p.add(`<g class="outage"><title>Failed for %s: %s</title>`, length, o.Why)
		p.add(`<rect x="%.1f" y="%.0f" width="%.1f" height="20" rx="3"/>`, from, middle-10, width)
		if width >= roomForLabel {
			p.add(`<text x="%.1f" y="%.0f">%s</text>`, from+6, middle+4, length)
		}
		p.add(`</g>`)
	}
}

// stop marks the moment at which a drill stopped itself.
func (p *page) stop(t timeline, r runbooks.Report, bottom float64) {
	if r.StoppedBy == "" {
		return
	}
	x := t.x(r.StoppedAt)
	p.add(`<g class="stop"><title>Stopped by %s</title><path d="M%.1f %.0fV%.0f"/>`, r.StoppedBy, x, writesTop, bottom)

	// Keep the label clear of the panel title and the right edge.
	p.add(`<text x="%.1f" y="%.0f">the drill stops</text></g>`, min(max(x, left+180), right-48), writesTop-6)
}
