package command

// deletes reports whether a record of this kind only removes data. A hard negative that shows an item again does not: it is stored.
func (k RecordKind) deletes() bool {
	switch k {
	case RecordDelete, RecordDeleteUser, RecordTimedDeleteUser, RecordEventTrim, RecordEventForget, RecordOutboxForget, RecordDeleteCollection, RecordSweep:
		return true
	}
	return false
}

// OnlyDeletes reports whether all records of a validated write remove data. A disk that is almost full still takes such a write.
func OnlyDeletes(write []byte) bool { return onlyDeletes(MakeRecords(write)) }

func onlyDeletes(r Records) bool {
	for r.Next() {
		if !r.kind.deletes() {
			return false
		}
	}
	return true
}

// AddsData reports whether the entry with this payload has a write that does not only delete. It is true for a payload that is not
// valid.
func AddsData(payload []byte) bool {
	e, err := Decode(payload)
	if err != nil {
		return true
	}
	for records, ok := e.Writes.Next(); ok; records, ok = e.Writes.Next() {
		if !onlyDeletes(records) {
			return true
		}
	}
	return false
}
