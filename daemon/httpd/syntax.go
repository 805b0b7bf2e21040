package httpd

import (
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/data"
)

// setWording sets the parameters of a body that say how words match and are shown.
func (p params) setWording(body *api.SearchRequest) {
	if body.Typos != nil {
		p["typos"] = strconv.FormatBool(*body.Typos)
	}
	if len(body.Highlight) > 0 {
		p["highlight"] = strings.Join(body.Highlight, ",")
	}
}

// wording reads the parameters that say how words match and are shown.
func (p params) wording(req *data.SearchRequest) error {
	if p["typos"] != "" {
		typos, err := p.flag("typos")
		if err != nil {
			return err
		}
		req.NoTypos = !typos
	}
	if names := p["highlight"]; names != "" {
		req.Highlight = strings.Split(names, ",")
	}
	if n := len(req.Highlight); n > api.MaxHighlighted {
		return api.BadField("highlight", "%d attributes, limit %d", n, api.MaxHighlighted).Exceeds(float64(n), api.MaxHighlighted, "attributes")
	}
	for i, name := range req.Highlight {
		req.Highlight[i] = strings.TrimSpace(name)
		if req.Highlight[i] == "*" {
			return api.BadField("highlight", `"*" is no attribute; name those in which matches are to be marked`)
		}
		if err := api.CheckID("highlight", req.Highlight[i]); err != nil {
			return err
		}
	}
	return nil
}
