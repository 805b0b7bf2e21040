package site

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

const (
	keyFile = clusterName + "/api.keys"

	// The initial certificates expire before the first CA rotation would replace them, which forces an ageing
	// site to renew them.
	firstCertificateDays = 7
	certificateDays      = 90

	// Doctor must warn about a certificate that expires within leastNotice, or a short-lived one in the last
	// fifth of its lifetime. It must not warn about one that is valid beyond mostNotice.
	leastNotice = 7 * oneDay
	mostNotice  = 31 * oneDay
)

type apiKey struct{ name, secret string }

// credentials holds the site's keys and certificates, and the clients that use them.
type credentials struct {
	certificateExpiry   time.Time
	certificateLifetime time.Duration

	operatorKey, eventsKey, pageKey apiKey
	backendKey, formerBackendKey    apiKey

	transport trustingTransport
	operator  *client.Client
	backend   atomic.Pointer[client.Client]
}

// createCredentials reads the operator's API key, which init generated, and creates the applications' keys.
func (s *site) createCredentials() {
	s.operatorKey = parseKey(s.readFile(keyFile))

	s.eventsKey = s.newKey("events", "write")
	s.pageKey = s.newKey("shop", "search,signal")
	s.backendKey = s.newKey("backend", "read,write")

	s.trustAuthorities()
	s.t.Cleanup(s.transport.CloseIdleConnections)
}

// trustingTransport is the applications' shared transport. Its trusted CAs can be replaced while requests are
// in flight.
type trustingTransport struct {
	current atomic.Pointer[http.Transport]
}

func (t *trustingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.current.Load().RoundTrip(req)
}

func (t *trustingTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }

// trustAuthorities makes the applications trust the CAs that are currently in clients.pem.
func (s *site) trustAuthorities() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.readFile(clusterName + "/clients.pem")))
	former := s.transport.current.Swap(&http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: roots, Time: s.clock.now},
		MaxIdleConnsPerHost: s.plan.Clients,
	})
	if former != nil {
		former.CloseIdleConnections()
	}
}

func (s *site) readFile(name string) string {
	text, err := os.ReadFile(s.path(name))
	s.must(err)
	return string(text)
}

func (s *site) newKey(name, roles string) apiKey {
	line := s.ctl("keys", "new", name, "--roles", roles) + "\n"
	s.writeFile(keyFile, s.readFile(keyFile)+line)
	s.distribute()
	return parseKey(line)
}

func parseKey(line string) apiKey {
	fields := strings.Fields(line)
	return apiKey{name: fields[0], secret: fields[2]}
}

// rotate follows docs/operate/rotate.md and expects the command to finish in the state want.
func (s *site) rotate(want string, args ...string) {
	s.t.Helper()
	install := "tidalctl bundle install {bundle} --dir " + (&member{name: "{name}"}).hostDir()
	got := s.ctl(slices.Concat([]string{"rotate"}, args, []string{"--exec", install, "--yes", "-o", "name"})...)
	if got != want {
		s.fatalf("the rotation is in the state %s, want %s", got, want)
	}
}

// addKey begins a rotation of the backend's key, which switchKey and revokeKey continue on later days.
func (s *site) addKey() { s.rotate("awaiting_clients", "api-key", s.backendKey.name) }

func (s *site) switchKey() {
	s.formerBackendKey = s.backendKey
	s.backendKey.secret = strings.TrimSpace(s.readFile(clusterName + "/keys/" + s.backendKey.name + ".key"))
	s.backend.Store(s.connect(s.backendKey, s.urls()...))
}

func (s *site) revokeKey() { s.rotate("finished", "api-key", s.backendKey.name, "--clients-ready") }

func (s *site) rotatePeerKey() { s.rotate("finished", "peer-key") }

// rotateAuthority rotates the CA with the backup follower running, so that the next restore check proves that
// it kept working.
func (s *site) rotateAuthority() {
	s.rotate("awaiting_clients", "authority", "--valid-days", fmt.Sprint(certificateDays))
	s.trustAuthorities()

	s.noteCertificates(certificateDays)
	s.rotate("finished", "authority", "--clients-ready")
	s.trustAuthorities()
}

func (s *site) checkKeyRevoked() { s.awaitKey(s.formerBackendKey, http.StatusUnauthorized) }

// awaitKey waits until every member responds to a read that uses key with the HTTP status want.
func (s *site) awaitKey(key apiKey, want int) {
	for _, m := range s.members {
		s.until(m.name+" to read the key file", func(ctx context.Context) error {
			status, err := s.sendTo(ctx, m, request{method: http.MethodGet, path: "/items", token: key.secret})
			if status != want {
				return fmt.Errorf("the key %s gets status %d, want %d: %v", key.name, status, want, err)
			}
			return nil
		})
	}
}

// renewCertificateIfAdvised simulates an operator who only renews certificates when doctor warns about them.
func (s *site) renewCertificateIfAdvised() {
	left := s.certificateExpiry.Sub(s.clock.now())
	if left > mostNotice {
		return
	}

	advised := false
	s.until("the advice of doctor", func(ctx context.Context) error {
		report, err := s.askDoctor(ctx)
		if err != nil {
			return err
		}
		advised = report.fails(certificateExpires)
		if !advised && left < min(leastNotice, s.certificateLifetime/5) {
			return fmt.Errorf("doctor does not name the certificate, which expires in %s", left)
		}
		return nil
	})

	if advised {
		s.renewCertificate()
	}
}

// renewCertificateEarly exercises renewal in runs that do not advance the clock, where certificates never
// approach expiry.
func (s *site) renewCertificateEarly() {
	if !s.plan.Ages {
		s.renewCertificate()
	}
}

func (s *site) renewCertificate() {
	s.noteCertificates(certificateDays)
	s.rotate("finished", "certificates", "--valid-days", fmt.Sprint(certificateDays))
}

// noteCertificates records that the members' new certificates expire in the given number of days.
func (s *site) noteCertificates(days int) {
	s.certificateLifetime = time.Duration(days) * oneDay
	s.certificateExpiry = s.clock.now().Add(s.certificateLifetime)
}
