package words

import "net/url"

// OtherEndpoint returns a URL template, such as https://HOST:9500, for another member of endpoint's cluster.
// All members use the same scheme and usually the same port.
func OtherEndpoint(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return "URL"
	}
	if u.Port() == "" {
		return u.Scheme + "://HOST"
	}
	return u.Scheme + "://HOST:" + u.Port()
}
