package s3

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
)

// inProcess is a transport that passes every request to a handler, so that no request reaches the network.
type inProcess http.HandlerFunc

func (handle inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	handle(w, r)

	response := w.Result()
	response.Request = r
	return response, nil
}

// openInProcess opens a store whose requests go to handle. env overrides an environment with only static keys.
func openInProcess(t *testing.T, env map[string]string, handle inProcess) *Store {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	for name, value := range env {
		t.Setenv(name, value)
	}

	store, err := OpenThrough("s3://backups/orders", func(*http.Transport) http.RoundTripper { return handle })
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// signedRegion returns the region in a request's credential scope, KEY/DATE/REGION/s3/aws4_request.
func signedRegion(r *http.Request) string {
	return strings.Split(r.Header.Get("Authorization"), "/")[2]
}

func TestOpen_UsesDualStackHostsOnlyOnRequest(t *testing.T) {
	const (
		ipv4      = "s3.eu-west-1.amazonaws.com"
		dualStack = "s3.dualstack.eu-west-1.amazonaws.com"
		private   = "bucket.vpce-1a2b-3c4d.s3.eu-west-1.vpce.amazonaws.com"
		enabled   = "use_dualstack_endpoint = true"
	)
	for name, c := range map[string]struct {
		region, variable, profile, endpoint string
		want                                []string
	}{
		"by default":            {region: "eu-west-1", want: []string{ipv4}},
		"after a redirect":      {region: "us-west-2", want: []string{"s3.us-west-2.amazonaws.com", ipv4}},
		"without a region":      {want: []string{"s3.amazonaws.com", ipv4}},
		"variable":              {region: "eu-west-1", variable: "TRUE", want: []string{dualStack}},
		"variable, no region":   {variable: "true", want: []string{"s3.dualstack.us-east-1.amazonaws.com", dualStack}},
		"profile":               {region: "eu-west-1", profile: enabled, want: []string{dualStack}},
		"profile's s3 settings": {region: "eu-west-1", profile: "s3 =\n  " + enabled, want: []string{dualStack}},
		"variable over profile": {region: "eu-west-1", variable: "false", profile: enabled, want: []string{ipv4}},
		"IPv4 endpoint":         {endpoint: "https://" + ipv4, variable: "true", want: []string{ipv4}},
		"dual-stack endpoint":   {endpoint: "https://" + dualStack, want: []string{dualStack}},
		"PrivateLink endpoint":  {endpoint: "https://" + private, variable: "true", want: []string{private}},
	} {
		t.Run(name, func(t *testing.T) {
			env := map[string]string{
				"AWS_REGION":                 c.region,
				"AWS_USE_DUALSTACK_ENDPOINT": c.variable,
				"AWS_ENDPOINT_URL":           c.endpoint,
				"AWS_CONFIG_FILE":            writeFile(t, "[default]\n"+c.profile+"\n"),
			}
			var hosts []string
			store := openInProcess(t, env, func(w http.ResponseWriter, r *http.Request) {
				hosts = append(hosts, strings.TrimPrefix(r.URL.Host, "backups."))
				switch {
				case r.URL.Query().Has("location"):
					_, _ = io.WriteString(w, "<LocationConstraint>eu-west-1</LocationConstraint>")
				case signedRegion(r) != "eu-west-1":
					w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
					w.WriteHeader(http.StatusMovedPermanently)
				default:
					_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
				}
			})

			if _, err := store.List(t.Context(), "backups"); err != nil {
				t.Fatal(err)
			}
			if got := slices.Compact(hosts); !slices.Equal(got, c.want) {
				t.Errorf("the requests went to %v, want %v", got, c.want)
			}
		})
	}
}

func TestStore_SwitchesToTheRegionAutoOnR2(t *testing.T) {
	env := map[string]string{"AWS_REGION": "eu-west-1", "AWS_ENDPOINT_URL": "https://r2.invalid"}
	var regions []string
	store := openInProcess(t, env, func(w http.ResponseWriter, r *http.Request) {
		regions = append(regions, signedRegion(r))
		if signedRegion(r) != "auto" {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, "<Error><Code>InvalidRegionName</Code></Error>")
			return
		}
		_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
	})

	for range 2 {
		if _, err := store.List(t.Context(), "backups"); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"eu-west-1", "auto", "auto"}; !slices.Equal(regions, want) {
		t.Errorf("the requests were signed for %v, want %v", regions, want)
	}
}
