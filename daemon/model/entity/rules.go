package entity

import (
	"fmt"
	"unsafe"
)

// MaxRulesBytes limits the length of Rules.
const MaxRulesBytes = 512 << 10

// Rules holds a collection's merchandising rules in the encoding of package rules. The state machine only stores them.
// The empty string means none.
type Rules string

// rulesExtra stores Schema.Rules. Unlike other extras, its decode retains the value; see BorrowCollection.
var rulesExtra = extra{
	tag:    12,
	encode: func(s *Schema) []byte { return []byte(s.Rules) },
	decode: func(s *Schema, value []byte) error {
		s.Rules = Rules(unsafe.String(unsafe.SliceData(value), len(value)))
		return s.Rules.validate()
	},
}

func (r Rules) validate() error {
	if len(r) > MaxRulesBytes {
		return fmt.Errorf("%d bytes of rules, limit %d", len(r), MaxRulesBytes)
	}
	return nil
}
