package viewmodel

import "github.com/tidaldb/tidal/daemon/api"

// Labels for a forecast's two lines, padded to the same width.
const (
	NowLabel   = "now    "
	AfterLabel = "after  "
)

// Forecast returns the two lines of a forecast, or none if it is nil.
func Forecast(f *api.Forecast) []string {
	if f == nil {
		return nil
	}
	return []string{NowLabel + f.Now.Text, AfterLabel + f.After.Text}
}
