package scenes

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Renamed returns x with the five voters named like StatefulSet pods: prefix followed by an ordinal.
func Renamed(x viewmodel.Sample, prefix string) viewmodel.Sample {
	var pairs []string
	for i, name := range Members(5) {
		pairs = append(pairs, name, prefix+strconv.Itoa(i))
	}
	var renamed viewmodel.Sample
	raw, err := json.Marshal(x)
	if err == nil {
		err = json.Unmarshal([]byte(strings.NewReplacer(pairs...).Replace(string(raw))), &renamed)
	}
	if err != nil {
		panic(err)
	}
	return renamed
}
