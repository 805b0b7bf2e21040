package evaluate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/testenv"
)

func view(user, item string, ms int64) Event {
	return Event{Signal: client.Signal{User: user, Item: item, Time: time.UnixMilli(ms)}, Interest: true}
}

func TestMakePlan_TriesOnlyWhatAKnownUserMeetsFirst(t *testing.T) {
	events := []Event{ // The order of a file does not matter.
		view("ada", "a", 100_000), // She has met it.
		view("bob", "a", 100_100), // He is not known before this second.
		view("bob", "b", 100_200),
		{Signal: client.Signal{User: "ada", Item: "e", Time: time.UnixMilli(100_300)}}, // a dislike
		view("ada", "new", 100_400),
		view("", "b", 101_000),
		view("bob", "c", 101_500),
	}
	for i := range 40 {
		events = append(events, view("ada", string(rune('a'+i%4)), int64(i)*1000))
	}

	p := MakePlan(events, 10)
	want := []Trial{
		{User: "ada", Item: "6", Last: []string{"4", "3", "2"}, Earlier: 40, Unknown: true},
		{User: "bob", Item: "3", Last: []string{"2", "1"}, Earlier: 45},
	}
	if !reflect.DeepEqual(p.Trials, want) || p.Items != 6 {
		t.Errorf("%d items, and the trials\n%+v\nwant\n%+v", p.Items, p.Trials, want)
	}
}

// planOf returns a plan whose users have so many trials each.
func planOf(users, trials int) *Plan {
	var p Plan
	for i := range users * trials {
		p.Trials = append(p.Trials, Trial{User: fmt.Sprint(i / trials)})
	}
	return &p
}

// draw returns an outcome in which all trials of a user are hits with a probability, or none is.
func draw(p *Plan, random *rand.Rand, probability float64) (o Outcome) {
	hit := false
	for i, trial := range p.Trials {
		if i == 0 || trial.User != p.Trials[i-1].User {
			hit = random.Float64() < probability
		}
		o.Hits = append(o.Hits, hit)
	}
	return o
}

func TestMargins_HoldWhenTheTrialsOfAUserAreAlike(t *testing.T) {
	testenv.Slow(t)
	const runs = 400
	random := rand.New(rand.NewPCG(1, 2))
	for _, p := range []*Plan{planOf(500, 1), planOf(50, 10)} {
		outside, falseWinners, trueWinners := 0, 0, 0
		for range runs {
			a, b, better := draw(p, random, 0.3), draw(p, random, 0.3), draw(p, random, 0.8)
			if rate, margin := p.Rate(a); math.Abs(rate-0.3) > margin {
				outside++
			}
			if len(p.Leaders([]Outcome{a, b})) == 1 {
				falseWinners++
			}
			if slices.Equal(p.Leaders([]Outcome{a, better, b}), []int{1}) {
				trueWinners++
			}
		}
		if outside > runs/12 || falseWinners > runs/12 || trueWinners < runs*9/10 {
			t.Errorf("%d users, %d runs: %d rates are outside their margins; %d winners among equals; %d of a better one", p.Users(), runs, outside, falseWinners, trueWinners)
		}
	}
}

func TestLeaders_NamesNoWinnerForFewUsers(t *testing.T) {
	p, random := planOf(LeastUsers-1, 50), rand.New(rand.NewPCG(1, 2))
	if got := p.Leaders([]Outcome{draw(p, random, 0), draw(p, random, 1)}); len(got) != 2 {
		t.Errorf("the leaders are %v", got)
	}
}
