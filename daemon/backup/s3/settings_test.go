package s3

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// These tests make choices only. They open no store and ask no real source of credentials.

const config = `[default]
endpoint_url = https://default.test
[profile plain]
region = eu-west-1
[profile nested]
endpoint_url = https://all.test
services = own
[profile lost]
services = none
[profile ignores]
endpoint_url = https://all.test
ignore_configured_endpoint_urls = true
[services own]
sts =
  endpoint_url = https://sts.test
s3 =
  endpoint_url = https://s3.test/v1/
`

// settings returns an environment of NAME=VALUE pairs, and its profile in a home directory with the given configuration.
func settings(t *testing.T, pairs, config string) (func(string) string, profile) {
	t.Helper()
	env, home := map[string]string{}, t.TempDir()
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = value
	}
	if config != "" {
		if err := errors.Join(os.Mkdir(filepath.Join(home, ".aws"), 0o700), os.WriteFile(filepath.Join(home, ".aws", "config"), []byte(config), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	getenv := func(name string) string { return env[name] }
	return getenv, readProfile(getenv, home)
}

func TestChooseEndpoint(t *testing.T) {
	for _, c := range []struct{ env, config, want string }{
		{"", "", "https://s3.amazonaws.com"},
		{"", config, "https://default.test"},
		{"AWS_PROFILE=plain", config, "https://s3.amazonaws.com"},
		{"AWS_PROFILE=nested", config, "https://s3.test/v1"},
		{"AWS_PROFILE=nested AWS_ENDPOINT_URL=http://a.test:9000/", config, "http://a.test:9000"},
		{"AWS_ENDPOINT_URL=http://a.test AWS_ENDPOINT_URL_S3=https://b.test/p", config, "https://b.test/p"},
		{"AWS_PROFILE=ignores", config, "https://s3.amazonaws.com"},
		{"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true AWS_ENDPOINT_URL=http://a.test", config, "https://s3.amazonaws.com"},
		{"AWS_PROFILE=typo", config, "no such profile"},
		{"AWS_PROFILE=lost", config, "[services none], which does not exist"},
		{"AWS_ENDPOINT_URL_S3=b.test", "", `AWS_ENDPOINT_URL_S3 is "b.test"; expected https://HOST or https://HOST/PATH`},
		{"", "[default]\naws_secret_access_key hidden\n", "is neither [SECTION] nor NAME = VALUE"},
	} {
		u, err := chooseEndpoint(settings(t, c.env, c.config))
		got := fmt.Sprint(err)
		if err == nil {
			got = u.String()
		}
		if !strings.HasSuffix(got, c.want) || strings.Contains(got, "hidden") {
			t.Errorf("%q: %s, want %s", c.env, got, c.want)
		}
	}
}

func TestChooseRegion(t *testing.T) {
	for env, want := range map[string]string{
		"AWS_PROFILE=plain AWS_ENDPOINT_URL=http://a.test":                        "eu-west-1",
		"AWS_PROFILE=plain AWS_ENDPOINT_URL=http://a.test AWS_DEFAULT_REGION=old": "old",
		"AWS_PROFILE=plain AWS_ENDPOINT_URL=http://a.test AWS_REGION=garage":      "garage",
		"AWS_PROFILE=plain AWS_REGION=us-west-2":                                  "us-west-2",
		"AWS_PROFILE=plain":                                                       "", // The bucket may be in another region of AWS.
		"":                                                                        "",
	} {
		getenv, p := settings(t, env, config)
		endpoint, err := chooseEndpoint(getenv, p)
		if err != nil {
			t.Fatal(err)
		}
		if got := chooseRegion(getenv, p, endpoint); got != want {
			t.Errorf("%q: %q, want %q", env, got, want)
		}
	}
}

func TestChooseSources(t *testing.T) {
	for _, c := range []struct{ env, config, want string }{
		{"AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b", config, "the environment;"},
		{"AWS_ACCESS_KEY_ID=a", config, "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not"},
		{"AWS_SECRET_ACCESS_KEY=b", config, "AWS_SECRET_ACCESS_KEY is set, but AWS_ACCESS_KEY_ID is not"},
		{"AWS_PROFILE=typo", config, `AWS_PROFILE is "typo", but the AWS config and credentials files have no such profile`},
		{"", config, `the AWS profile "default";the machine's IAM role?;`},
		{"", "", "the machine's IAM role?;"},
		{"AWS_WEB_IDENTITY_TOKEN_FILE=token", "", "the IAM role given by AWS_WEB_IDENTITY_TOKEN_FILE;"},
	} {
		sources, err := chooseSources(settings(t, c.env, c.config))
		var got string
		for _, s := range sources {
			got += s.name + map[bool]string{true: "?"}[s.optional] + ";"
		}
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%q: %s, want %s", c.env, got, c.want)
		}
	}
}

// stub is a source with a fixed key or error.
type stub struct {
	credentials.Static
	key string
	err error
}

func (s *stub) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return credentials.Value{AccessKeyID: s.key}, s.err
}

func TestChain_ReportsASourceThatFails(t *testing.T) {
	expired := errors.New("the token has expired")
	first, role := &stub{err: expired}, &stub{key: "role"}
	sources := []source{{Provider: first, name: "first"}, {Provider: role, name: "role", optional: true}}
	c := &chain{sources: sources}
	if v, err := c.Retrieve(); !errors.Is(err, expired) {
		t.Errorf("after a source that fails: %+v, %v", v, err)
	}
	first.err = nil
	if v, err := c.Retrieve(); err != nil || v.AccessKeyID != "role" {
		t.Errorf("after a source without keys: %+v, %v", v, err)
	}
	role.err = expired
	if v, err := c.Retrieve(); !errors.Is(err, expired) {
		t.Errorf("a role that cannot be renewed: %+v, %v", v, err)
	}
	c = &chain{sources: sources}
	if v, err := c.Retrieve(); err != nil || !v.SignerType.IsAnonymous() || !strings.Contains(*c.advice.Load(), expired.Error()) {
		t.Errorf("a machine without a role: %+v, %v", v, err)
	}
}
