//go:build soak

package pages

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv"
)

func rotateTheCertificates(o *operator) { o.rotate("member.pem", nil) }

func rotateThePeerKey(o *operator) { o.rotate("peer.key", nil) }

func rotateTheAuthority(o *operator) {
	o.clientsAreReady = func() { o.Run("cp prod/clients.pem app/next && mv app/next app/ca.pem") }
	o.rotate("ca.pem", func(old client.Credentials) bool { return strings.Contains(o.refusalOf(old), "unknown authority") })

	// Only new connections show that the running commands trust the new authority.
	o.Run("tidalctl rolling restart --yes --exec 'ssh {host} sudo systemctl restart tidald'")
	o.expectFollowing()
	o.expectForwarding()
	o.Run("tidalctl bench --op items --clients 1 --for 1s")
}

func rotateAnAPIKey(o *operator) {
	o.clientsAreReady = func() { o.Run("cp prod/keys/gateway.key app/next && mv app/next app/gateway.key") }
	o.rotate("api.keys", func(old client.Credentials) bool { return strings.Contains(o.refusalOf(old), "401") })

	o.Run("tidalctl rotate api-key operator --yes --now --exec 'ssh {host} sudo tidalctl bundle install - < {bundle}'")
	o.Run("ssh ap-south.example sudo tidalctl status")
	o.expectForwarding()
}

// rotate follows the page in both ways, each of which must replace a file of the hosts. refused, unless it is nil, must then hold
// for the former credentials of the application.
func (o *operator) rotate(file string, refused func(client.Credentials) bool) {
	o.startFollower()
	o.startForwarder()
	content := "ssh ap-south.example sudo cksum /etc/tidal/" + file

	for _, follow := range []func(){o.byHand, o.byCommand} {
		before := o.Run(content)
		old := o.application()()
		o.during(o.unforgiving(), follow)

		if o.Run(content) == before {
			o.t.Errorf("the host still has the old %s", file)
		}
		if refused != nil && !refused(old) {
			o.t.Error("the old credentials still work")
		}
		o.expectFollowing()
		o.expectForwarding()
	}
	o.Run("! ls prod/rotation-*")
}

func (o *operator) refusalOf(credentials client.Credentials) string {
	return fmt.Sprint(post(o.t.Context(), "https://us-west.example:9500/items", `{"id":"late"}`, credentials))
}

// startFollower turns on continuous backups.
func (o *operator) startFollower() {
	o.Run("ssh us-east.example sudo tidalctl backup enable /backups/orders")
	o.expectFollowing()
}

// expectFollowing waits until the store has a new write.
func (o *operator) expectFollowing() {
	o.t.Helper()
	_, index := o.writeMarker()
	o.until(fmt.Sprint("ssh us-east.example sudo tidalctl backup restore /backups/orders@index=", index))
}

// startForwarder forwards a change feed that only the key gateway may consume. No supervisor restarts it.
func (o *operator) startForwarder() {
	o.Run(`
		tidalctl feeds create search --kind item --consumer gateway
		export TIDALCTL_ENDPOINTS=https://us-west.example:9500 TIDALCTL_CA_FILE=app/ca.pem TIDALCTL_TOKEN_FILE=app/gateway.key
		tidalctl feeds forward search file://$PWD/forwarded > forward.log 2>&1 &`)
	o.expectForwarding()
}

func (o *operator) expectForwarding() {
	o.t.Helper()
	id, _ := o.writeMarker()
	o.until("grep -rq " + id + " forwarded")
}

func (o *operator) writeMarker() (id string, index uint64) {
	o.t.Helper()
	id = "marker" + rand.Text()
	written, err := o.items().PutItems(o.t.Context(), []client.Item[item]{{ID: id}})
	if err != nil {
		o.t.Fatal(err)
	}
	return id, written.Index
}

// until repeats a script until it succeeds.
func (o *operator) until(script string) {
	o.t.Helper()

	var out string
	err := testenv.Poll(testenv.Budget(), 500*time.Millisecond, func() (err error) {
		out, err = o.Try(script)
		return err
	})
	if err != nil {
		o.t.Fatalf("%s keeps failing: %v\n%s", script, err, out)
	}
}
