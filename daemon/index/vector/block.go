package vector

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math/bits"
	"slices"
)

// BlockItems is the number of places for codes in a block.
const BlockItems = 128

// A block has the codes of some of BlockItems vectors:
//
//	| 1 u8 | places 2 × u64 | code … |
//
// Bit i of places is set if there is a code at place i. Codes are in the order of their places. An empty block has no
// bytes.
const (
	blockVersion = 1
	blockHeader  = 1 + BlockItems/8
)

// CheckBlock returns an error unless b is a block with codes of this size.
func CheckBlock(b []byte, codeBytes int) error {
	if len(b) == 0 {
		return nil
	}
	if len(b) < blockHeader || b[0] != blockVersion {
		return fmt.Errorf("block of codes: %d bytes, or another version than %d", len(b), blockVersion)
	}
	if want := blockHeader + before(b, BlockItems)*codeBytes; len(b) != want {
		return fmt.Errorf("block of codes: %d bytes, expected %d", len(b), want)
	}
	return nil
}

// BlockCodes returns the number of codes in a valid block.
func BlockCodes(b []byte) int {
	if len(b) < blockHeader {
		return 0
	}
	return before(b, BlockItems)
}

func places(b []byte, half int) uint64 { return binary.LittleEndian.Uint64(b[1+8*half:]) }

// before returns the number of codes before a place.
func before(b []byte, place int) int {
	if place < 64 {
		return bits.OnesCount64(places(b, 0) & (1<<place - 1))
	}
	return bits.OnesCount64(places(b, 0)) + bits.OnesCount64(places(b, 1)&(1<<(place-64)-1))
}

// Code returns the code at a place of a valid block; nil: there is none.
func Code(b []byte, place, codeBytes int) []byte {
	if len(b) == 0 || b[1+place/8]>>(place%8)&1 == 0 {
		return nil
	}
	at := blockHeader + before(b, place)*codeBytes
	return b[at : at+codeBytes]
}

// Codes iterates over the codes of a valid block and their places.
func Codes(b []byte, codeBytes int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		if len(b) == 0 {
			return
		}
		at := blockHeader
		for half := range 2 {
			for rest := places(b, half); rest != 0; rest &= rest - 1 {
				if !yield(64*half+bits.TrailingZeros64(rest), b[at:at+codeBytes]) {
					return
				}
				at += codeBytes
			}
		}
	}
}

// Put returns a valid block with code at a place, in the memory of b if that suffices. nil removes the code that is there.
func Put(b []byte, place int, code []byte) []byte {
	if len(b) == 0 {
		if code == nil {
			return b
		}
		b = append(b, blockVersion)
		b = append(b, make([]byte, BlockItems/8)...)
	}
	codeBytes := len(code)
	if code == nil {
		codeBytes = (len(b) - blockHeader) / BlockCodes(b)
	}
	at := blockHeader + before(b, place)*codeBytes
	there := b[1+place/8]>>(place%8)&1 == 1
	switch {
	case there && code != nil:
		copy(b[at:], code)
	case there:
		b[1+place/8] &^= 1 << (place % 8)
		if b = slices.Delete(b, at, at+codeBytes); len(b) == blockHeader {
			return b[:0]
		}
	case code != nil:
		b[1+place/8] |= 1 << (place % 8)
		b = slices.Insert(b, at, code...)
	}
	return b
}
