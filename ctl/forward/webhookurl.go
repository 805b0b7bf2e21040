package forward

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// parseWebhookURL parses a webhook URL. Its error does not quote text, which may be a secret.
func parseWebhookURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("a webhook URL must begin with http:// or https:// and a host")
	}
	return u, nil
}

// loadURL reads the URL again if it is in a file. Empty lines, comments, and quotes around the URL are ignored.
func (w *webhook) loadURL() error {
	if w.urlFile == nil {
		return nil
	}
	content, err := w.urlFile.read()
	if err != nil {
		return fmt.Errorf("--url-file: %w", err)
	}
	var lines []string
	for _, line := range keyfile.Lines(content) {
		lines = append(lines, line)
	}
	if len(lines) != 1 || strings.ContainsFunc(lines[0], unicode.IsSpace) {
		return fmt.Errorf("--url-file: %s must contain one URL, without spaces", w.urlFile.path)
	}
	text := lines[0]
	if last := len(text) - 1; last > 0 && text[0] == text[last] && (text[0] == '"' || text[0] == '\'') {
		text = text[1:last]
	}
	u, err := parseWebhookURL(text)
	if err != nil {
		return fmt.Errorf("--url-file: %s: %w", w.urlFile.path, err)
	}
	w.url = u
	return nil
}

// name returns the receiver's name for error messages. If the URL comes from a file, even the host is treated
// as secret, because some services put the token there.
func (w *webhook) name() string {
	if w.urlFile != nil {
		return "the webhook"
	}
	return w.url.Host
}

// withoutHost redacts the host from a transport error if the host is secret.
func (w *webhook) withoutHost(err error) error {
	if w.urlFile == nil {
		return err
	}
	return errors.New(strings.ReplaceAll(rootCause(err).Error(), w.url.Hostname(), "HOST"))
}
