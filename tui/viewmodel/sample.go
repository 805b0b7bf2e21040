package viewmodel

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Sample is what came of asking for the status once. It is also one line of a recording.
type Sample struct {
	// At is when the asking ended, on the clock of this machine.
	At time.Time `json:"at"`

	// Status is nil when no member answered; Failures then say why, one an endpoint.
	Status   *api.Status `json:"status,omitempty"`
	Endpoint string      `json:"endpoint,omitempty"` // that answered
	Failures []Failure   `json:"failures,omitempty"`

	// Events are what members reported since the sample before.
	Events []api.Event `json:"events,omitempty"`

	// Reports are the polls of tabs that ended since the sample before. Only a recording has them.
	Reports []Report `json:"reports,omitempty"`

	// Vitals are the last five minutes in the first sample, and later the seconds since the sample before, with some
	// overlap. The series of a member can be shorter than that of the cluster; all end together. nil: they are unknown.
	Vitals *api.VitalsSeries `json:"vitals,omitempty"`

	// Why has the checks of the member whose detail is open; WhyError says why they are missing.
	Why      *api.Why `json:"why,omitempty"`
	WhyError string   `json:"why_error,omitempty"`

	// Err is what the failures were made of; nil in a recording.
	Err error `json:"-"`
}

// Failure says why one endpoint was of no use.
type Failure struct {
	Endpoint string `json:"endpoint"`
	Code     string `json:"code"`
	Detail   string `json:"detail"`
}
