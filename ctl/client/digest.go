package client

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/daemon/api"
)

// digest identifies a JSON value, regardless of its key order, escape sequences and number spelling.
type digest [sha256.Size]byte

// digestOf returns the digest of an item's attributes. It fails for JSON that a member would reject.
func digestOf(attrs []byte) (digest, error) {
	ordered, err := jsontext.AppendFormat(nil, attrs, jsontext.ReorderRawObjects(true))
	if err != nil {
		return digest{}, err
	}

	// jsontext can canonicalize numbers too, but it rounds them to float64, which would hide some changes.
	var canonical []byte
	tokens := jsontext.NewDecoder(bytes.NewBuffer(ordered))
	for {
		token, err := tokens.ReadToken()
		if errors.Is(err, io.EOF) {
			return sha256.Sum256(canonical), nil
		}
		if err != nil {
			return digest{}, err
		}
		if tokens.StackDepth() > api.MaxJSONDepth {
			return digest{}, fmt.Errorf("is nested deeper than %d", api.MaxJSONDepth)
		}

		text := token.String()
		switch token.Kind() {
		case '"':
			text = strconv.Quote(text)
		case '0':
			if _, err := strconv.ParseFloat(text, 64); err != nil {
				return digest{}, fmt.Errorf("number %s is out of range", api.Shortened(text))
			}
			text = canonicalNumber(text)
		}
		canonical = append(append(canonical, text...), ' ')
	}
}

// canonicalNumber spells a JSON number as its significant digits and an exponent, without rounding: 1.50 becomes 15e-1.
func canonicalNumber(number string) string {
	sign := ""
	unsigned, negative := strings.CutPrefix(number, "-")
	if negative {
		sign = "-"
	}

	mantissa, power, hasExponent := strings.Cut(strings.ToLower(unsigned), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	if digits == "" {
		return sign + "0"
	}

	significant := strings.TrimRight(digits, "0")
	exponent := int64(len(digits) - len(significant) - len(fraction))
	if hasExponent {
		given, err := strconv.ParseInt(power, 10, 32)
		if err != nil {
			return number // At worst, another spelling of this number counts as a change.
		}
		exponent += given
	}
	return sign + significant + "e" + strconv.FormatInt(exponent, 10)
}
