package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// memberOfBundle serves the member a, which reports the credentials that are in dir at the moment.
func memberOfBundle(t *testing.T, dir string) string {
	describe := func() api.Setup {
		r := auth.NewReloader(nil, prometheus.NewRegistry())
		certificate := filepath.Join(dir, bundle.Certificate)
		tls, tlsErr := r.TLS(auth.TLSFiles{Cert: certificate, Key: certificate, CA: filepath.Join(dir, bundle.Authorities)})
		peerKeys, peerErr := r.PeerKeys(filepath.Join(dir, bundle.PeerKeys))
		apiKeys, apiErr := r.Keys(filepath.Join(dir, bundle.APIKeys), "")
		if tlsErr != nil || peerErr != nil || apiErr != nil {
			t.Error(tlsErr, peerErr, apiErr)
			return api.Setup{}
		}
		return auth.Describe(tls, peerKeys, apiKeys)
	}

	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = struct{}{}
		switch r.URL.Path {
		case "/cluster/status":
			answer = scenes.Status([]string{"a"}, 0)
		case "/cluster/config":
			answer = describe()
		}

		w.Header().Set(api.HeaderMember, "a")
		if err := json.NewEncoder(w).Encode(answer); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestRotate_SaysWhatComesNext(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, err := bundle.ParseMember("a.example")
	if err != nil {
		t.Fatal(err)
	}
	draft, err := setup.Plan(setup.Options{Path: filepath.Join(t.TempDir(), "prod"), Name: "prod", Members: []bundle.Member{m}}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := draft.Create()
	if err != nil {
		t.Fatal(err)
	}

	host := t.TempDir()
	install := "tidalctl bundle install {bundle} --dir " + host
	if exit, _, errs := run(t, nil, "bundle", "install", dir.BundlePath("a"), "--dir", host); exit != 0 {
		t.Fatal(errs)
	}
	endpoints := []string{memberOfBundle(t, host)}
	all := schemas(t)

	for _, step := range []struct {
		line, exec string
		exit       int
		want       string
	}{
		{"authority --ca-file ca.pem", "", 64, "either --ca-key-file or --certs"},
		{"api-key ../x", "", 64, "invalid key name"},
		{"api-key oprator --yes", "", 6, `has no key "oprator"; it has operator`},
		{"certificates --valid-days 9999", "", 64, "expected 1 to 3650"},
		{"certificates", "", 64, "pass --yes"},
		{"certificates --dry-run -o json", "", 0, `"state": "planned"`},
		{"certificates --yes", "", 0, "scp " + dir.BundlePath("a") + ` a.example: && ssh -t a.example "sudo tidalctl bundle install a.bundle`},
		{"certificates --dry-run", "", 0, "it is waiting for a: its certificate does not match its bundle"},
		{"certificates --timeout 1ns", "", 124, `ssh -t a.example "sudo tidalctl bundle install`},
		{"certificates", "exit 7", 1, "rerun the command to resume"},
		{"certificates -o json", install, 0, `"expires_at"`},
		{"authority --yes", install, 0, "rotate authority --dir " + dir.Path + " --clients-ready --exec"},
		{"authority -o json", install, 0, `"state": "awaiting_clients"`},
		{"certificates --yes", install, 0, "the rotation is finished"},
		{"authority --clients-ready", install, 0, "the rotation is finished"},
		{"authority --clients-ready --yes", install, 6, "none is in progress"},
		{"peer-key --yes -o json", "", 0, `"state": "awaiting_bundles"`},
		{"peer-key -o name", install, 0, "finished"},
		{"peer-key --abandon --yes", install, 6, "no unfinished rotation"},
		{"authority --yes", install, 0, "give clients.pem"},
		{"authority --abandon --now", install, 64, "choose one"},
		{"authority --abandon", install, 64, "pass --yes"},
		{"authority --abandon --yes -o json", install, 0, `"state": "abandoned"`},
		{"api-key operator --yes", "", 0, "the bundles of step 1 of 3"},
		{"api-key operator", install, 0, "the rotation is waiting for you"},
		{"api-key operator --abandon --yes", "", 0, "write the old key"},
		{"api-key operator --yes --now", install, 0, "starting a new rotation"},
		{"certificates --alt-name https://lb.example", "", 64, "without a scheme"},
		{"api-key operator --yes --now", install, 0, "the new key is in " + dir.File("keys/operator.key")},
	} {
		args := append(strings.Fields("rotate "+step.line), "--dir", dir.Path, "--exec", step.exec)
		exit, out, errs := run(t, endpoints, args...)
		if exit != step.exit || !strings.Contains(out+errs, step.want) {
			t.Fatalf("rotate %s: exit %d, want %d and %q\n%s%s", step.line, exit, step.exit, step.want, out, errs)
		}
		if strings.HasSuffix(step.line, "json") {
			checkDocuments(t, all, step.line, out)
		}

		secret, err := dir.Read(bundle.OperatorKey)
		if err != nil || strings.Contains(out+errs, strings.TrimSpace(string(secret))) {
			t.Fatalf("rotate %s prints the key, or has lost it: %v", step.line, err)
		}
	}
}
