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
	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

const (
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
	authority         *authtest.CA
	certificateExpiry time.Time

	keyFile                         string
	operatorKey, eventsKey, pageKey apiKey
	backendKey, formerBackendKey    apiKey

	transport *http.Transport
	operator  *client.Client
	backend   atomic.Pointer[client.Client]
}

// createCredentials follows docs/operate/security.md.
func (s *site) createCredentials() {
	s.operatorKey = s.newKey("on-call", "read,write,operate")
	s.eventsKey = s.newKey("events", "write")
	s.pageKey = s.newKey("shop", "search,signal")
	s.backendKey = s.newKey("backend", "read,write")
	s.writeFile("on-call.key", s.operatorKey.secret)

	// The first certificate is due for renewal within the run.
	s.authority = authtest.NewLastingCA(s.t, s.dir, "ca", 3650*oneDay)
	if s.plan.Ages {
		s.issueCertificate(20 * oneDay)
	} else {
		s.issueCertificate(leastNotice)
	}

	pem, err := os.ReadFile(s.authority.File)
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
	s.writeFile("api.keys", s.keyFile)
	return apiKey{name: name, secret: strings.Fields(line)[2], line: line}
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
	s.writeFile("api.keys", s.keyFile)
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
	s.authority.Issue(s.path("member.pem"), s.path("member.key"), time.Until(s.certificateExpiry), "127.0.0.1")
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
