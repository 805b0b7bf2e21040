package site

// A feature is one part of the workload, with its checks. Every field but the name is optional.
type feature struct {
	name string
	// setUp runs once, before the first day.
	setUp func(*site)
	// visits are picked at random by concurrent clients throughout the day.
	visits []visit
	// chores run sequentially at midday, while the visits continue.
	chores []task
	// evening runs less than 12 hours after the day's first visit.
	evening func(*site)
	// checks run at the end of the night, while no client writes.
	checks []task
}

// A visit is a client action, chosen with probability proportional to share.
type visit struct {
	share int
	do    func(*visitor) error
}

// A task is a recurring job. first is the day of its first run, counting from 1, and every is its period in
// days. first must not exceed MinDays, so that even the shortest run includes the task.
type task struct {
	first, every int
	do           func(*site)
}

func (t task) due(day int) bool { return day >= t.first && (day-t.first)%t.every == 0 }

func daily(do func(*site)) task              { return task{1, 1, do} }
func weekly(first int, do func(*site)) task  { return task{first, 7, do} }
func monthly(first int, do func(*site)) task { return task{first, 30, do} }

// features returns the workload. Within each phase of a day, the features run in this order.
func features() []feature {
	return []feature{{
		name:   "consumer",
		setUp:  (*site).createChangeFeed,
		chores: []task{weekly(6, (*site).stopConsumer), weekly(1, (*site).startConsumer)},
	}, {
		name:   "catalogue",
		setUp:  (*site).createCollections,
		chores: []task{daily((*site).importWhileSearching)},
	}, {
		name: "signals",
		visits: []visit{
			{12, (*visitor).signalFromBackend},
			{12, (*visitor).signalWithEventIDs},
			{6, (*visitor).signalFromPage},
			{2, (*visitor).signalToSmallCollection},
		},
	}, {
		name:    "idempotency keys",
		chores:  []task{daily((*site).sendOrder)},
		evening: (*site).repeatOrder,
		checks:  []task{daily((*site).repeatExpiredOrder)},
	}, {
		name: "reads",
		visits: []visit{
			{1, (*visitor).scrollWithImpressions},
			{1, (*visitor).search},
			{1, (*visitor).searchFromPage},
			{1, (*visitor).readHomePage},
			{1, (*visitor).readProductPage},
		},
		checks: []task{daily((*site).checkSearch), daily((*site).checkScrolling), daily((*site).checkRareVisitor)},
	}, {
		name:   "steering",
		setUp:  (*site).createStores,
		visits: []visit{{1, (*visitor).readSteered}},
		checks: []task{weekly(2, (*site).checkBoost), weekly(2, (*site).checkCircle)},
	}, {
		name:   "merchandising",
		visits: []visit{{1, (*visitor).readCampaignPage}},
		chores: []task{daily((*site).changeCampaign)},
		checks: []task{daily((*site).checkCampaign)},
	}, {
		name:   "deleted users",
		chores: []task{daily((*site).deleteUsers)},
		checks: []task{daily((*site).checkUsersDeleted), daily((*site).checkUsersErased)},
	}, {
		name:   "backups",
		setUp:  (*site).followLog,
		chores: []task{daily((*site).saveAndPrune)},
	}, {
		name:   "catching up",
		chores: []task{daily((*site).importReviews), monthly(9, (*site).restoreReviews)},
	}, {
		name:   "members",
		chores: []task{weekly(3, (*site).restartMembers), monthly(7, (*site).replaceDisk)},
	}, {
		name: "credentials",
		chores: []task{
			monthly(2, (*site).addKey), monthly(4, (*site).switchKey), monthly(5, (*site).revokeKey),
			monthly(1, (*site).renewCertificateEarly),
			{first: 3, every: 90, do: (*site).rotatePeerKey},
			{first: 8, every: 180, do: (*site).rotateAuthority},
		},
		checks: []task{monthly(6, (*site).checkKeyRevoked), daily((*site).renewCertificateIfAdvised)},
	}, {
		name: "agreement",
		checks: []task{
			daily((*site).checkMembers),
			daily((*site).checkConsumer),
			{first: 10, every: 10, do: (*site).checkDigests},
			{first: 10, every: 10, do: (*site).checkRestore},
		},
	}, {
		name:   "health",
		checks: []task{daily((*site).checkVerdict), daily((*site).measureResources)},
	}}
}
