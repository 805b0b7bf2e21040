package ssh

import (
	"fmt"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

func TestUpdate_KeepsAllWaysThatAreSetAtOnce(t *testing.T) {
	t.Parallel()
	const commands = 8
	d := &setup.Dir{Path: t.TempDir()}

	var setting sync.WaitGroup
	for i := range commands {
		setting.Go(func() {
			_, err := Update(d, func() (Ways, error) {
				ways, err := Load(d)
				if ways.Members == nil {
					ways.Members = map[string]Way{}
				}
				ways.Members[fmt.Sprint("db", i)] = Way{Via: "sudo"}
				return ways, err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	setting.Wait()

	if ways, err := Load(d); err != nil || len(ways.Members) != commands {
		t.Errorf("%d of %d ways remain: %v", len(ways.Members), commands, err)
	}
}
