package shop

import "testing"

// Data directories that were loaded earlier have this item.
func TestItemAt_StaysTheSame(t *testing.T) {
	const want = `"id":"00126fa2eace58da","title":"wikebi tebihude worepi boseza",` +
		`"about":"meratibi tetezupu canuri kalosu lakonipi sotufige tinasa tasiga",` +
		`"brand":"b11","category":"c15","price":36.90,"stocked":true,"added":1700041725211`
	if got := ItemAt(5269).Fields(); got != want {
		t.Errorf("item 5269 is\n%s, want\n%s", got, want)
	}
}
