package outbox

import (
	"bytes"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestTidy_DropsDeliveredOperationsFromABusyFile(t *testing.T) {
	t.Parallel()
	fs, now := vfs.NewMem(), time.Unix(1e9, 0)
	b := open(t, fs, func(o *Options) { o.KeepDelivered, o.Now = time.Minute, func() time.Time { return now } })
	has := func(item string) bool {
		return bytes.Contains(mustRead(t, fs, fs.PathJoin("/data/outbox", names(t, fs)[0])), []byte(item))
	}
	id := mustTake(t, b, view("delivered"))
	mustTake(t, b, view("pending"))
	b.Delivered(id.Origin, entity.Delivered{Seq: id.Seq, Hash: hashAt(b, id.Origin, id.Seq)})
	for _, want := range []bool{true, false} {
		b.Tidy()
		if has("delivered") != want || !has("pending") {
			t.Errorf("the file has the delivered operation: %t, the pending one: %t; want %t and true", has("delivered"), has("pending"), want)
		}
		now = now.Add(time.Minute)
	}
}
