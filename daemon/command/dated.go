package command

// Record kinds that require the "dated" capability.
const (
	RecordDatedDeleteUser RecordKind = 31 // a DeleteUser with KeepsLater, encoded like a RecordTimedDeleteUser
	RecordDatedHardNeg    RecordKind = 32 // a HardNeg with KeepsTime, encoded like a RecordTimedHardNeg
)
