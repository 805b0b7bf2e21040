package site

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup"
)

const (
	keyFile = clusterName + "/api.keys"

	certificateLifetime = 90 * oneDay
	// Doctor must name a certificate that expires within leastNotice, and none that lasts beyond mostNotice.
	leastNotice = 7 * oneDay
	mostNotice  = 31 * oneDay
)

type apiKey struct {
	name, secret string
	line         string // in the key file
}

// credentials has the keys and certificates of the site, and the clients that use them.
type credentials struct {
	certificateExpiry time.Time

	keyFile                         string
	operatorKey, eventsKey, pageKey apiKey
	backendKey, formerBackendKey    apiKey

	transport *http.Transport
	operator  *client.Client
	backend   atomic.Pointer[client.Client]
}

// createCredentials adds the keys of the applications to the one that init has made.
func (s *site) createCredentials() {
	keys, err := os.ReadFile(s.path(keyFile))
	s.must(err)
	s.keyFile = string(keys)
	s.operatorKey = parseKey(s.keyFile)

	s.eventsKey = s.newKey("events", "write")
	s.pageKey = s.newKey("shop", "search,signal")
	s.backendKey = s.newKey("backend", "read,write")

	pem, err := os.ReadFile(s.path(clusterName + "/ca.pem"))
	s.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	s.transport = &http.Transport{
		TLSClientConfig:     &tls.Config{RootCAs: roots, Time: s.clock.now},
		MaxIdleConnsPerHost: s.plan.Clients,
	}
	s.t.Cleanup(s.transport.CloseIdleConnections)
}

func (s *site) newKey(name, roles string) apiKey {
	line := s.ctl("keys", "new", name, "--roles", roles) + "\n"
	s.keyFile += line
	s.writeFile(keyFile, s.keyFile)
	s.distribute()
	return parseKey(line)
}

func parseKey(line string) apiKey {
	fields := strings.Fields(line)
	return apiKey{name: fields[0], secret: fields[2], line: line}
}

// addKey begins a rotation of the backend's key, which switchKey and revokeKey continue on later days.
func (s *site) addKey() {
	s.formerBackendKey = s.backendKey
	s.backendKey = s.newKey(fmt.Sprint("backend-", s.day), "read,write")
}

func (s *site) switchKey() {
	s.awaitKey(s.backendKey, http.StatusOK)
	s.backend.Store(s.connect(s.backendKey, s.urls()...))
}

func (s *site) revokeKey() {
	s.keyFile = strings.Replace(s.keyFile, s.formerBackendKey.line, "", 1)
	s.writeFile(keyFile, s.keyFile)
	s.distribute()
}

func (s *site) checkKeyRevoked() { s.awaitKey(s.formerBackendKey, http.StatusUnauthorized) }

// awaitKey waits until a read with the key gets a status from every member.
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

func (s *site) issueCertificate(lifetime time.Duration) {
	s.certificateExpiry = s.clock.now().Add(lifetime)

	d, err := setup.Open(s.path(clusterName))
	s.must(err)
	d.LifetimeHours = int64(lifetime / time.Hour)
	for _, m := range d.Members {
		s.must(d.Issue(m, s.clock.now()))
	}
	s.must(d.Save())
	s.distribute()
}

// renewCertificateIfAdvised plays an operator who has no calendar, and relies on doctor.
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
		if !advised && left < leastNotice {
			return fmt.Errorf("doctor does not name the certificate, which expires in %s", left)
		}
		return nil
	})

	if advised {
		s.issueCertificate(certificateLifetime)
		s.pass(5 * time.Second) // Members read their files so often.
	}
}
