package backup

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/zeebo/blake3"
)

// checksumField is the description field that holds the checksum of all the others. Version 0.1.0 did not
// write it.
const checksumField = "checksum"

// encodeDescription returns the file that describes b.
func encodeDescription(b Backup) ([]byte, error) {
	text, err := json.Marshal(descriptionOf(b))
	if err != nil {
		return nil, err
	}
	sum, _, err := sumOfFields(text)
	if err != nil {
		return nil, err
	}
	return json.MarshalIndent(struct {
		description
		Checksum string `json:"checksum"`
	}{descriptionOf(b), sum}, "", "  ")
}

// decodeDescription parses and validates a backup description.
func decodeDescription(text []byte) (Backup, error) {
	var b description
	if err := json.Unmarshal(text, &b); err != nil {
		return Backup{}, err
	}
	if err := check(b.Snapshot); err != nil {
		return Backup{}, err
	}
	sum, stated, err := sumOfFields(text)
	if err == nil && stated != nil && stated != sum {
		err = fmt.Errorf("its checksum is %s, not %.64q", sum, fmt.Sprint(stated))
	}
	return b.backup(), err
}

// sumOfFields returns the checksum that a description should have, and the one that it states, or nil. The sum is over compact
// JSON with sorted keys, so it covers fields of later versions and does not depend on white space.
func sumOfFields(text []byte) (sum string, stated any, err error) {
	var fields map[string]any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&fields); err != nil {
		return "", nil, err
	}
	stated = fields[checksumField]
	delete(fields, checksumField)
	text, err = json.Marshal(fields)
	if err != nil {
		return "", nil, err
	}
	all := blake3.Sum256(text)
	return hex.EncodeToString(all[:16]), stated, nil
}
