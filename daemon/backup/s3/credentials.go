package s3

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// source is a possible source of credentials.
type source struct {
	credentials.Provider
	name     string
	optional bool // It was not explicitly configured, so its failure is not fatal.
}

// chooseSources returns the credential sources in order of precedence, without querying them.
func chooseSources(getenv func(string) string, p profile) ([]source, error) {
	id := cmp.Or(getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_ACCESS_KEY"))
	secret := cmp.Or(getenv("AWS_SECRET_ACCESS_KEY"), getenv("AWS_SECRET_KEY"))
	switch {
	case id != "" && secret != "":
		keys := credentials.Value{AccessKeyID: id, SecretAccessKey: secret, SessionToken: getenv("AWS_SESSION_TOKEN"), SignerType: credentials.SignatureV4}
		return []source{{Provider: &credentials.Static{Value: keys}, name: "the environment"}}, nil
	case id != "":
		return nil, errors.New("AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not")
	case secret != "":
		return nil, errors.New("AWS_SECRET_ACCESS_KEY is set, but AWS_ACCESS_KEY_ID is not")
	case p.err != nil:
		return nil, p.err
	}
	var all []source
	if p.found {
		all = append(all, source{Provider: &credentials.FileAWSCredentials{Profile: p.name}, name: fmt.Sprintf("the AWS profile %q", p.name)})
	}
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		if getenv(name) != "" {
			return append(all, source{Provider: &credentials.IAM{}, name: "the IAM role given by " + name}), nil
		}
	}
	return append(all, source{Provider: &credentials.IAM{}, name: "the machine's IAM role", optional: true}), nil
}

// ignoredRoleWarning returns a warning if the AWS tools would assume the profile's role, or "" otherwise.
func ignoredRoleWarning(p profile, sources []source) string {
	_, usesEnvironment := sources[0].Provider.(*credentials.Static)
	if p.role == "" || usesEnvironment {
		return ""
	}
	return fmt.Sprintf("role_arn in the AWS profile %q is not supported, so the profile's own credentials or the machine's role will be used; "+
		"to assume %q, set the variables that \"aws configure export-credentials --format env\" prints", p.name, p.role)
}

// chain provides the credentials of the first source that has some. Unlike minio's chain, it reports a source that
// fails, instead of going on under another identity. Without any credentials requests are anonymous, which is enough
// for a public bucket.
type chain struct {
	sources []source
	client  *http.Client           // if set, fetches credentials in the place of the bucket's client, which rewrites paths
	current credentials.Provider   // guarded by the lock of credentials.Credentials
	advice  atomic.Pointer[string] // what to say if the bucket refuses a request
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *chain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	if c.client != nil && cc != nil {
		cc = &credentials.CredContext{Client: c.client, Context: cc.Context}
	}
	advice := "no credentials were found in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY or in the AWS config and credentials files"
	for _, s := range c.sources {
		v, err := s.RetrieveWithCredContext(cc)
		switch {
		case err != nil && s.optional && c.current == nil:
			advice += fmt.Sprintf("; %s: %v", s.name, err)
		case err != nil:
			return credentials.Value{}, fmt.Errorf("get credentials from %s: %w", s.name, err)
		case v.AccessKeyID != "":
			c.current = s.Provider
			c.advice.Store(new("the credentials from " + s.name + " do not permit it"))
			return v, nil
		}
	}
	c.advice.Store(&advice)
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

// Retrieve implements credentials.Provider.
func (c *chain) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

// IsExpired implements credentials.Provider.
func (c *chain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }
