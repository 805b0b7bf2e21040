package client

import (
	"net/url"
	"strings"
)

// segment escapes a name as one segment of a path. The names "." and ".." would otherwise be resolved.
func segment(name string) string {
	if name == "." || name == ".." {
		return strings.Repeat("%2E", len(name))
	}
	return url.PathEscape(name)
}

// resolve returns the URL of an escaped path at an endpoint.
func resolve(endpoint *url.URL, path string, query url.Values) *url.URL {
	target := endpoint.JoinPath(path)
	target.RawQuery = query.Encode()
	return target
}

// below resolves a caller-supplied path, which may include a query string, against endpoint. The result can
// never point to another host or escape the endpoint's path prefix.
func below(endpoint *url.URL, path string) (*url.URL, error) {
	path, rawQuery, _ := strings.Cut(path, "?")
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return nil, err
	}
	segments := strings.Split(path, "/")
	for i, escaped := range segments {
		name, err := url.PathUnescape(escaped)
		if err != nil {
			return nil, err
		}
		segments[i] = segment(name)
	}
	target := endpoint.JoinPath(segments...)
	target.RawQuery = query.Encode()
	return target, nil
}
