package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"gopkg.in/ini.v1"
)

// awsHost is the global AWS endpoint, which serves buckets in all regions.
const awsHost = "s3.amazonaws.com"

// profile holds the active profile's settings from the AWS config and credentials files.
type profile struct {
	name            string
	found           bool
	endpoint        string // for S3 if the profile has one, or else for all services
	ignoreEndpoints bool
	dualStack       string // use_dualstack_endpoint
	region          string
	caBundle        string
	role            string // role_arn, which is not supported
	err             error  // The files cannot be read, or lack the profile that AWS_PROFILE names.
}

// readProfile reads the profile that the environment selects. The default files are below home, unless that is empty.
func readProfile(getenv func(string) string, home string) profile {
	p := profile{name: cmp.Or(getenv("AWS_PROFILE"), "default")}
	config, configErr := readFile(getenv("AWS_CONFIG_FILE"), home, "config")
	keys, keysErr := readFile(getenv("AWS_SHARED_CREDENTIALS_FILE"), home, "credentials")
	p.err = errors.Join(configErr, keysErr)
	if p.err != nil {
		return p
	}
	section := "profile " + p.name
	if p.name == "default" && !config.HasSection(section) {
		section = p.name
	}
	p.found = config.HasSection(section) || keys.HasSection(p.name)
	if !p.found && p.name != "default" {
		p.err = fmt.Errorf("AWS_PROFILE is %q, but the AWS config and credentials files have no such profile", p.name)
		return p
	}
	setting := func(name string) string {
		return cmp.Or(keys.Section(p.name).Key(name).String(), config.Section(section).Key(name).String())
	}
	p.endpoint, p.region = setting("endpoint_url"), setting("region")
	p.role = setting("role_arn")
	p.caBundle = setting("ca_bundle")
	p.ignoreEndpoints = strings.EqualFold(setting("ignore_configured_endpoint_urls"), "true")
	p.dualStack = cmp.Or(s3Setting(config.Section(section), "use_dualstack_endpoint"), setting("use_dualstack_endpoint"))
	if name := setting("services"); name != "" {
		if !config.HasSection("services " + name) {
			p.err = fmt.Errorf("the AWS profile %q refers to the section [services %s], which does not exist", p.name, name)
		}
		p.endpoint = cmp.Or(s3Setting(config.Section("services "+name), "endpoint_url"), p.endpoint)
	}
	return p
}

// s3Setting returns the value of a setting that is nested under the section's s3 key, or "".
func s3Setting(section *ini.Section, name string) string {
	for _, line := range section.Key("s3").NestedValues() {
		if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// readFile parses the file named, or else home/.aws/base. A missing file is empty, as is one in a home directory that
// is closed to this process, which is usual for a service.
func readFile(named, home, base string) (*ini.File, error) {
	if named == "" && home == "" {
		return ini.Empty(), nil
	}
	file := cmp.Or(named, filepath.Join(home, ".aws", base))
	text, err := os.ReadFile(file)
	if err != nil {
		if _, statErr := os.Stat(file); errors.Is(err, fs.ErrNotExist) || named == "" && statErr != nil {
			return ini.Empty(), nil
		}
		return nil, err
	}
	f, err := ini.LoadSources(ini.LoadOptions{AllowNestedValues: true}, text)
	if err != nil {
		// The parser's error quotes the line, which may hold a secret key.
		return nil, fmt.Errorf("%s has a line that is neither [SECTION] nor NAME = VALUE", file)
	}
	return f, nil
}

// chooseEndpoint returns the address of the service, with the precedence that the AWS tools give its settings.
func chooseEndpoint(getenv func(string) string, p profile) (*url.URL, error) {
	aws := &url.URL{Scheme: "https", Host: awsHost}
	if ignore := getenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"); strings.EqualFold(ignore, "true") || ignore == "" && p.ignoreEndpoints {
		return aws, nil
	}
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if value := getenv(name); value != "" {
			return parseEndpoint(name, value)
		}
	}
	switch {
	case p.err != nil:
		return nil, p.err // The profile may name another service, whose keys must not go to AWS.
	case p.endpoint != "":
		return parseEndpoint(fmt.Sprintf("endpoint_url of the AWS profile %q", p.name), p.endpoint)
	}
	return aws, nil
}

// chooseDualStack reports whether to use the dual-stack hosts of AWS. They are opt-in, as in the AWS tools, because an
// IPv4 interface endpoint does not serve them. A configured endpoint decides by its own name.
func chooseDualStack(getenv func(string) string, p profile, endpoint *url.URL) bool {
	if endpoint.Host != awsHost {
		return strings.Contains(endpoint.Host, "dualstack.")
	}
	return strings.EqualFold(cmp.Or(getenv("AWS_USE_DUALSTACK_ENDPOINT"), p.dualStack), "true")
}

// chooseRegion returns a first guess at the bucket's region, or "" to look it up from the bucket.
//
// For AWS itself, the profile's region is ignored. It is only the default for new resources, and a bucket may
// be in any region.
func chooseRegion(getenv func(string) string, p profile, endpoint *url.URL) string {
	switch {
	case endpoint.Host != awsHost:
		return cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"), p.region)
	case chooseDualStack(getenv, p, endpoint):
		// A lookup would go to awsHost, which has no IPv6 address.
		return cmp.Or(getenv("AWS_REGION"), defaultRegion)
	}
	return getenv("AWS_REGION")
}

// chooseCABundle returns the path of a file with additional CAs, or "", and the setting that names it.
func chooseCABundle(getenv func(string) string, p profile) (file, setting string) {
	if file := getenv("AWS_CA_BUNDLE"); file != "" {
		return file, "AWS_CA_BUNDLE"
	}
	return p.caBundle, fmt.Sprintf("ca_bundle of the AWS profile %q", p.name)
}

func parseEndpoint(setting, value string) (*url.URL, error) {
	u, err := url.Parse(value)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s is %q; expected https://HOST or https://HOST/PATH", setting, value)
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimRight(u.Path, "/")}, nil
}
