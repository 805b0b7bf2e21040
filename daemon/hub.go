package daemon

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/events"
)

// hubClient returns the client for the hubs in events.publish.
func (d *Daemon) hubClient() *http.Client {
	c := &http.Client{CheckRedirect: events.CheckRedirect}
	if d.tls != nil {
		c.Transport = d.tls.Outbound()
	}
	return c
}

// leaderContact implements events.Options.Contact.
func (d *Daemon) leaderContact() events.Contact {
	r, err := d.member.Replica()
	if err != nil {
		return events.Contact{}
	}
	s := r.Status()
	return events.Contact{At: s.LeaderContact, Last: s.LeaderLast, Applied: s.Applied}
}
