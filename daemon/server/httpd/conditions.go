package httpd

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

var (
	// tagList matches the value of If-Match or If-None-Match (RFC 9110, section 13.1), and listedTag one element of it.
	tagList   = regexp.MustCompile(`^\*$|^[ \t,]*((W/)?"[^\x00- "\x7f]*"[ \t]*(,[ \t,]*|$))+$`)
	listedTag = regexp.MustCompile(`^\*$|(W/)?"[^"]*"`)
	// versionTag matches one of Tidal's entity tags, even after a compressing proxy has altered it, and
	// captures the version.
	versionTag = regexp.MustCompile(`(?:W/)?"(\d+)(?:\.[\d.]+)?(?:-(?:gzip|br|zstd|deflate))?"`)
)

// condition holds the entity tags from If-Match and If-None-Match. A field is nil if its header is absent.
type condition struct{ match, noneMatch []string }

// given reports whether the request has a condition.
func (c condition) given() bool { return c.match != nil || c.noneMatch != nil }

// reads reports whether the method of the request is GET or HEAD.
func (r *request) reads() bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// readCondition sets r.condition. It rejects a condition that the route would ignore. Only routes that accept
// api.ParamConditional evaluate conditions.
func (r *request) readCondition(rt route) (err error) {
	r.condition.match, err = r.entityTags("If-Match", rt)
	if err != nil {
		return err
	}
	// A read can safely ignore tags that it cannot compare: none of them matches, so the full response is
	// correct.
	r.condition.noneMatch, err = r.entityTags("If-None-Match", rt)
	if err != nil && (!r.reads() || r.Header.Get("If-None-Match") == "*") {
		return err
	}
	_, err = r.params.flag(api.ParamConditional)
	return err
}

// entityTags returns the tags in the named header. For writes, each tag is reduced to its version, so that
// neither new signals nor proxies cause the precondition to fail.
func (r *request) entityTags(name string, rt route) ([]string, error) {
	text := strings.Join(r.Header[name], ",")
	switch {
	case r.Header[name] == nil:
		return nil, nil
	case !slices.Contains(rt.params, api.ParamConditional):
		return nil, api.BadField(name, "%s %s does not support conditional requests; only requests for a single item or collection do", rt.method, rt.path)
	case !tagList.MatchString(text):
		return nil, api.BadField(name, `is %s; expected * or entity tags in quotes, like "17"`, quoted(text))
	}
	if !r.reads() {
		text = versionTag.ReplaceAllString(text, `"$1"`)
	}
	return listedTag.FindAllString(text, -1), nil
}

// absent is the entity tag of a resource that does not exist.
const absent = "absent"

// evaluate returns an error unless c holds for the entity tag current. If-Match compares strongly, and If-None-Match weakly. unchanged
// reports that only the latter fails.
func (c condition) evaluate(current string) (unchanged bool, err error) {
	has := func(tags []string, tag string) bool {
		return current != absent && (slices.Contains(tags, "*") || slices.Contains(tags, tag))
	}
	if c.match != nil && !has(c.match, current) {
		return false, api.NewProblem(api.CodePreconditionFailed, "If-Match failed: the target is "+current)
	}
	if has(c.noneMatch, current) || has(c.noneMatch, "W/"+current) {
		return true, api.NewProblem(api.CodePreconditionFailed, "If-None-Match failed: the target is "+current)
	}
	return false, nil
}

// check returns an error if c forbids changing an item or collection at the given version. Version 0 means
// that it does not exist.
func (c condition) check(version uint64) error {
	current := absent
	if version != 0 {
		current = fmt.Sprintf(`"%d"`, version)
	}
	_, err := c.evaluate(current)
	return err
}

// unmet sets a read's ETag header to current, and reports whether the precondition fails. If so, the caller
// should return the error, which is nil if a 304 was written.
func (c condition) unmet(w http.ResponseWriter, current string) (bool, error) {
	w.Header().Set("ETag", current)
	unchanged, err := c.evaluate(current)
	if unchanged {
		w.WriteHeader(http.StatusNotModified)
		return true, nil
	}
	return err != nil, err
}
