package command

// DeletesItem reports whether records of kind k are a Delete.
func (k RecordKind) DeletesItem() bool { return k == RecordDelete || k == RecordWithdraw }

// deletes reports whether records of kind k only remove data. Unhiding an item does not qualify, because the
// unhide is stored.
func (k RecordKind) deletes() bool {
	switch k {
	case RecordDelete, RecordWithdraw, RecordDeleteUser, RecordTimedDeleteUser, RecordDatedDeleteUser, RecordBuryUser, RecordPurgeHistory,
		RecordEventTrim, RecordEventForget, RecordOutboxForget, RecordDeleteCollection, RecordSweep:
		return true
	}
	return false
}

// OnlyDeletes reports whether all records in a validated write remove data. Such writes are accepted even
// when the disk is almost full.
func OnlyDeletes(write []byte) bool { return onlyDeletes(MakeRecords(write)) }

func onlyDeletes(r Records) bool {
	for r.Next() {
		if !r.kind.deletes() {
			return false
		}
	}
	return true
}

// AddsData reports whether a log entry's payload contains any write other than deletions. It returns true for
// an invalid payload.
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
