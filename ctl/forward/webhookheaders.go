package forward

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// ownHeaders lists the headers that users cannot set, because they depend on the signature, the body or the
// connection.
var ownHeaders = []string{"Webhook-Id", "Webhook-Timestamp", "Webhook-Signature",
	"Content-Length", "Content-Encoding", "Transfer-Encoding", "Trailer", "Connection", "Upgrade"}

var (
	headerName  = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$")
	headerValue = regexp.MustCompile(`^[^\x00-\x08\x0a-\x1f\x7f]*$`)
	headerHost  = regexp.MustCompile(`^[\w.:\[\]-]+$`)
)

// checkHeader rejects a header that cannot be sent. Its errors include neither the value nor an invalid name,
// which may be a misplaced secret.
func checkHeader(name, value string) error {
	canonical := http.CanonicalHeaderKey(name)
	switch {
	case !headerName.MatchString(name):
		return errors.New("a header name is empty, or contains a space or another character that HTTP does not allow")
	case slices.Contains(ownHeaders, canonical):
		return fmt.Errorf("the header %s cannot be set, because the forwarder controls it", canonical)
	case canonical == "Proxy-Authorization":
		return errors.New("the header Proxy-Authorization would reach the receiver; put a proxy's credentials in HTTPS_PROXY or HTTP_PROXY")
	case !headerValue.MatchString(value):
		return fmt.Errorf("the value of the header %s contains a line break or another control character", canonical)
	case canonical == "Host" && !headerHost.MatchString(value):
		return errors.New("the value of the header Host is not a host name with an optional port")
	}
	return nil
}

// ParseHeader parses a "Name: value" line for WebhookOptions.Header. Its errors never include the value.
func ParseHeader(line string) (name, value string, err error) {
	name, value, ok := strings.Cut(line, ":")
	if !ok {
		return "", "", errors.New(`expected "Name: value"`)
	}
	name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
	return name, value, checkHeader(name, value)
}

// header returns a request's headers, except for the Standard Webhooks ones. A header from a file overrides
// earlier headers with the same name.
func (w *webhook) header() (http.Header, error) {
	h := http.Header{"Content-Type": {"application/cloudevents-batch+json; charset=UTF-8"}, "User-Agent": {"tidalctl"}}
	maps.Copy(h, w.fixed)
	for _, file := range w.headerFiles {
		text, err := file.read()
		if err != nil {
			return nil, fmt.Errorf("--header-file: %w", err)
		}
		read := http.Header{}
		for i, line := range strings.Split(string(text), "\n") {
			line = strings.TrimSpace(line)
			if line == "" || line[0] == '#' {
				continue
			}
			name, value, err := ParseHeader(line)
			if err != nil {
				return nil, fmt.Errorf("--header-file %s: line %d: %w", file.path, i+1, err)
			}
			read.Add(name, value)
		}
		if len(read) == 0 { // perhaps it is being replaced
			return nil, fmt.Errorf(`--header-file %s: it contains no headers, expected lines like "Name: value"`, file.path)
		}
		maps.Copy(h, read)
	}
	return h, nil
}
