package daemon

import (
	"net/http"

	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// hubClient returns the client for the hubs in events.publish.
func (d *Daemon) hubClient() *http.Client {
	c := &http.Client{CheckRedirect: eventhub.CheckRedirect}
	if d.tls != nil {
		c.Transport = d.tls.Outbound()
	}
	return c
}

// leaderContact implements eventhub.Options.Contact.
func (d *Daemon) leaderContact() eventhub.Contact {
	r, err := d.member.Replica()
	if err != nil {
		return eventhub.Contact{}
	}
	s := r.Status()
	return eventhub.Contact{At: s.LeaderContact, Last: s.LeaderLast, Applied: s.Applied}
}
