package httpd

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// readBody reads the whole body, at most limit bytes; a longer one is refused before it is read
// where its length is announced.
func readBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	if r.ContentLength > limit {
		return nil, api.TooLarge("body", limit)
	}
	body := http.MaxBytesReader(w, r.Body, limit)
	if n := r.ContentLength; n >= 0 {
		b := make([]byte, n)
		_, err := io.ReadFull(body, b)
		return b, bodyError(err)
	}
	b, err := io.ReadAll(body)
	return b, bodyError(err)
}

// bodyError says of a body that could not be read whole that it is the caller's doing.
func bodyError(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return api.TooLarge("body", e.Limit)
	}
	if _, ok := errors.AsType[api.ClientError](err); ok {
		return err
	}
	return api.BadField("", "the body ended early: %v", err)
}

// params are the query parameters of a request, each given at most once. The values of boost are joined, see joinBoosts.
type params map[string]string

// parseParams reads a query; a parameter that the route does not know is refused, not ignored.
func parseParams(raw string, known []string) (params, error) {
	if raw == "" {
		return nil, nil
	}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return nil, api.BadField("", "the query is malformed: %s", api.Shortened(err.Error()))
	}
	out := make(params, len(values))
	for name, v := range values {
		switch {
		case !slices.Contains(known, name):
			if len(known) == 0 {
				return nil, api.BadField(api.Shortened(name), "this route has no such parameter; it accepts none")
			}
			return nil, api.BadField(api.Shortened(name), "this route has no such parameter; it accepts %q", known)
		case name == "boost":
			out[name] = joinBoosts(v)
		case len(v) > 1:
			return nil, api.BadField(name, "given %d times", len(v))
		default:
			out[name] = v[0]
		}
	}
	return out, nil
}

// with returns a copy of p, which may be nil, in which the parameter name has a value.
func (p params) with(name, value string) params {
	out := make(params, len(p)+1)
	maps.Copy(out, p)
	out[name] = value
	return out
}

// id returns the parameter name as an id, or def where it is not given.
func (p params) id(name, def string) (string, error) {
	v, ok := p[name]
	if !ok {
		return def, nil
	}
	return v, api.CheckID(name, v)
}

// like returns the ids of the parameter like, or of like_ids, whose JSON can hold any id.
func (p params) like() ([]string, error) {
	list, plain := p["like"]
	text, asJSON := p["like_ids"]
	switch {
	case !plain && !asJSON:
		return nil, nil
	case !asJSON:
		ids := strings.Split(list, ",")
		return ids, checkNames("like", ids, api.MaxLike, "")
	case plain:
		return nil, api.BadField("like_ids", "cannot be combined with like; put all ids into like_ids")
	}
	var ids []string
	if !utf8.ValidString(text) || json.Unmarshal([]byte(text), &ids) != nil || len(ids) == 0 {
		return nil, api.BadField("like_ids", `%s is not a JSON array of at least one id, like ["a,b"]`, quoted(api.Shortened(text)))
	}
	return ids, checkNames("like_ids", ids, api.MaxLike, "")
}

// vector returns the parameter name, numbers separated by commas, as 32-bit floats in little-endian order; nil where it is not
// given.
func (p params) vector(name string) (v []byte, err error) {
	text, ok := p[name]
	if !ok {
		return nil, nil
	}
	if err := checkDimension(name, strings.Count(text, ",")+1); err != nil {
		return nil, err
	}
	for number := range strings.SplitSeq(text, ",") {
		x, err := strconv.ParseFloat(number, 32)
		if errors.Is(err, strconv.ErrSyntax) || math.IsNaN(x) {
			return nil, api.BadField(name, "%s is not a number", quoted(api.Shortened(number)))
		}
		if err != nil || math.IsInf(x, 0) {
			return nil, api.BadField(name, "%s does not fit in a 32-bit float", quoted(api.Shortened(number)))
		}
		v = binary.LittleEndian.AppendUint32(v, math.Float32bits(float32(x)))
	}
	return v, nil
}

// packVector returns the finite numbers of the field name as params.vector does.
func packVector(name string, numbers []float32) ([]byte, error) {
	if err := checkDimension(name, len(numbers)); err != nil {
		return nil, err
	}
	return binary.Append(nil, binary.LittleEndian, numbers)
}

func checkDimension(name string, n int) error {
	if n > api.MaxDimension {
		return api.BadField(name, "has %d numbers, limit %d", n, api.MaxDimension).Exceeds(float64(n), api.MaxDimension, "")
	}
	return nil
}

// uint returns the parameter name as a number in [lo, hi], or def where it is not given.
func (p params) uint(name string, def, lo, hi uint64) (uint64, error) {
	v, ok := p[name]
	if !ok {
		return def, nil
	}
	n, err := strconv.ParseUint(v, 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, api.BadField(name, "%s is above the limit %d", quoted(v), hi)
	case err != nil:
		return 0, api.BadField(name, "%s is not a whole number", quoted(v))
	}
	return inRange(name, n, lo, hi)
}

// inRange returns n, the value of the parameter or field name, if it is in [lo, hi].
func inRange(name string, n, lo, hi uint64) (uint64, error) {
	switch {
	case n < lo:
		return 0, api.BadField(name, "%d is below the minimum of %d", n, lo).Exceeds(float64(n), float64(lo), "")
	case n > hi:
		return 0, api.BadField(name, "%d is above the limit %d", n, hi).Exceeds(float64(n), float64(hi), "")
	}
	return n, nil
}

// choice returns the parameter name, which must be one of words; empty if it is not given.
func (p params) choice(name string, words ...string) (string, error) {
	v, ok := p[name]
	if !ok {
		return "", nil
	}
	if !slices.Contains(words, v) {
		return "", api.BadField(name, "%s is not one of %s", quoted(v), strings.Join(words, ", "))
	}
	return v, nil
}

// read returns what state a read must reflect.
func (p params) read() (data.Read, error) {
	var read data.Read
	switch v, ok := p["consistency"]; {
	case !ok || v == api.ConsistencyLocal:
	case v == api.ConsistencyLinearizable:
		read.Linearizable = true
	default:
		return read, api.BadField("consistency", "%s is neither local nor linearizable", quoted(v))
	}
	if v, ok := p["max_lag"]; ok {
		lag, err := api.ParseDuration(v)
		if err != nil || lag < 0 {
			return read, api.BadField("max_lag", "%s is not a duration of at least 0, such as 500ms or 5s", quoted(v))
		}
		read.MaxLag = max(lag, time.Nanosecond) // 0 would be no bound
	}
	var err error
	read.MinIndex, err = p.uint("min_index", 0, 0, math.MaxUint64)
	return read, err
}

// ack returns what a write waits for: never less than the client asked for.
func (p params) ack(def string) (string, error) {
	switch v, ok := p["ack"]; {
	case !ok:
		return def, nil
	case v == api.AckQuorum, v == api.AckLeader:
		return v, nil
	case v == api.AckLocal:
		return "", api.BadField("ack", "local is only possible with POST /signals and POST /hardnegs; here, use quorum or leader")
	default:
		return "", api.BadField("ack", "%s is unknown; use quorum, leader or, for signals and hides, local", quoted(v))
	}
}

// nested reports whether the items of a write have their attributes in the object attrs.
func (p params) nested() (bool, error) {
	form, err := p.choice("attrs", "flat", "nested")
	return form == "nested", err
}

// flag returns the parameter name as a choice; it is false where it is not given.
func (p params) flag(name string) (bool, error) {
	switch v, ok := p[name]; {
	case !ok || v == "0" || v == "false":
		return false, nil
	case v == "" || v == "1" || v == "true":
		return true, nil
	default:
		return false, api.BadField(name, "%s is neither true nor false", quoted(v))
	}
}

// diversity returns the parameter diversity, attribute:most; the zero Diversity where it is not given.
func (p params) diversity() (query.Diversity, error) {
	v, ok := p["diversity"]
	if !ok {
		return query.Diversity{}, nil
	}
	e, err := parseEntry("diversity", v, lastColon)
	if err != nil {
		return query.Diversity{}, err
	}
	if !e.hasOption {
		return query.Diversity{}, api.BadField("diversity", "%s has no number; expected attribute:number", quoted(v))
	}

	n, err := params{"diversity": e.option}.uint("diversity", 0, 1, api.MaxFeedLimit)
	if err != nil {
		return query.Diversity{}, err
	}
	return query.Diversity{Attribute: e.attribute, Most: int(n)}, api.CheckID("diversity", e.attribute)
}

// maxKeyBytes bounds an idempotency key.
const maxKeyBytes = 256
