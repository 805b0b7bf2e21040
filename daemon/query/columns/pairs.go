package columns

import (
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// paired returns the items in block whose latitude and longitude are known to belong together. The cells
// alone cannot distinguish [{"lat":1,"lon":2}] from [{"lat":1},{"lon":2}].
func (p *placeColumn) paired(block uint32) column.Bits {
	parent, lat, lon := p.spelling.Parent()
	switch {
	case parent == "":
		return new(column.Bits).Not()
	case !p.c.isStored(block): // It has no layouts.
		return column.Bits{}
	}

	both := filter.Filter{{Attribute: lat, Any: true}, {Attribute: lon, Any: true}}
	selected, _ := p.c.elementOf(filter.Condition{Attribute: parent, Element: both}).selectByLayouts(block)
	return selected
}
