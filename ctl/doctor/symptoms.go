package doctor

import "slices"

//go:generate go run -C verdict/page .

// symptoms lists all checks, most urgent first. Remedies are suggested in the same order.
var symptoms = slices.Concat(pagingSymptoms, memberSymptoms, feedSymptoms, upkeepSymptoms, backupSymptoms, minorSymptoms)
