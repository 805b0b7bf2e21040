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
	// versionTag matches an entity tag of a member, also as proxies change it when they compress a response, and has its version.
	versionTag = regexp.MustCompile(`(?:W/)?"(\d+)(?:\.[\d.]+)?(?:-(?:gzip|br|zstd|deflate))?"`)
)

// condition has the entity tags of If-Match and If-None-Match as they were sent. A header that is absent is nil.
type condition struct{ match, noneMatch []string }

// given reports whether the request has a condition.
func (c condition) given() bool { return c.match != nil || c.noneMatch != nil }

// reads reports whether the method of the request is GET or HEAD.
func (r *request) reads() bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// readCondition sets r.condition. It refuses a condition that the route would ignore: routes that evaluate conditions are those with
// the parameter api.ParamConditional.
func (r *request) readCondition(rt route) (err error) {
	r.condition.match, err = r.entityTags("If-Match", rt)
	if err != nil {
		return err
	}
	// A read may always respond in full to tags that it cannot compare, because none of them matches.
	r.condition.noneMatch, err = r.entityTags("If-None-Match", rt)
	if err != nil && (!r.reads() || r.Header.Get("If-None-Match") == "*") {
		return err
	}
	_, err = r.params.flag(api.ParamConditional)
	return err
}

// entityTags returns the elements of the header called name. Those of a change are reduced to their versions, so that neither
// signals nor proxies make it fail.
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

// check refuses a change of an item or a collection that has this version, unless c holds. Version 0 means that there is none.
func (c condition) check(version uint64) error {
	current := absent
	if version != 0 {
		current = fmt.Sprintf(`"%d"`, version)
	}
	_, err := c.evaluate(current)
	return err
}

// unmet sets the entity tag of the response to a read, and reports whether the condition of the read fails. The caller then returns
// err, which is nil if the response is 304.
func (c condition) unmet(w http.ResponseWriter, current string) (bool, error) {
	w.Header().Set("ETag", current)
	unchanged, err := c.evaluate(current)
	if unchanged {
		w.WriteHeader(http.StatusNotModified)
		return true, nil
	}
	return err != nil, err
}
