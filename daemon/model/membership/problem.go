package membership

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// retryAfterMS is when a change that came too early has a fair chance, in milliseconds.
const retryAfterMS = 1000

// Predicted converts the checks of a forecast.
func Predicted(r forecast.Result) []Check {
	var out []Check
	for _, c := range r.Checks() {
		x := Check{Code: c.Code, OK: c.OK, Detail: c.Detail, Overridable: c.Overridable, Warning: c.Warning, Unit: c.Unit}
		if c.Unit != "" {
			x.Measured = uint64(*c.Measured)
			x.Threshold = uint64(*c.Threshold)
		}
		out = append(out, x)
	}
	return out
}

// Checks returns checks as clients see them.
func Checks(in []Check) []api.Check {
	out := make([]api.Check, 0, len(in))
	for _, c := range in {
		x := api.Check{Code: c.Code, OK: c.OK, Detail: c.Detail, Overridable: c.Overridable, Warning: c.Warning, Unit: c.Unit}
		if c.Unit != "" {
			x.Measured, x.Threshold = new(float64(c.Measured)), new(float64(c.Threshold))
		}
		out = append(out, x)
	}
	return out
}
