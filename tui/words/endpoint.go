package words

import "net/url"

// OtherEndpoint returns the pattern of a URL for another member of the cluster that has endpoint, such as https://HOST:9500. The members
// of a cluster have one scheme, and usually one port.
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
