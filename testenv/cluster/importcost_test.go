//go:build soak

package cluster

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/contexts"
)

// BenchmarkCostOfImport loads the same records into new clusters of three members: as prepared lines through one POST /ingest,
// and from a CSV file with tidalctl. It reports both rates, their ratio and the peak memory of tidalctl. TIDAL_IMPORT_MB is the
// size of the CSV file, 32 by default.
func BenchmarkCostOfImport(b *testing.B) {
	megabytes, err := strconv.Atoi(cmp.Or(os.Getenv("TIDAL_IMPORT_MB"), "32"))
	if err != nil {
		b.Fatal(err)
	}
	tidald, tidalctl, now := Binary(b), Ctl(b), time.Now().Unix()
	for _, kind := range []struct {
		name, header string
		record       func(i int) (row, line string)
	}{
		{"signals", "userId,movieId,event,timestamp", func(i int) (string, string) {
			user, item, at := i/100, i*7919%10_000, now-int64(i%86_400)
			return fmt.Sprintf("%d,%d,view,%d", user, item, at), fmt.Sprintf(`{"kind":"signal","item":"%d","signal":"view","user":"%d","ts":%d000}`, item, user, at)
		}},
		{"items", "id,title,price,text", func(i int) (string, string) {
			text := strings.Repeat("a tide comes in and goes out ", 8) + strconv.Itoa(i%1000)
			return fmt.Sprintf(`%d,"Item %[1]d, The",%d.5,%s`, i, i%100, text), fmt.Sprintf(`{"kind":"item","id":"%d","title":"Item %[1]d, The","price":%d.5,"text":"%s"}`, i, i%100, text)
		}},
	} {
		b.Run(kind.name, func(b *testing.B) {
			csv, lines := filepath.Join(b.TempDir(), "rows.csv"), filepath.Join(b.TempDir(), "lines.ndjson")
			rows := 0
			writeRecords(b, csv, func(w io.Writer) {
				size, _ := fmt.Fprintln(w, kind.header) // Flush returns the error.
				for ; size < megabytes*1e6; rows++ {
					row, _ := kind.record(rows)
					n, _ := fmt.Fprintln(w, row)
					size += max(n, 1)
				}
			})
			writeRecords(b, lines, func(w io.Writer) {
				for i := range rows {
					_, line := kind.record(i)
					_, _ = fmt.Fprintln(w, line)
				}
			})
			inNewCluster := func(send func(leader string)) time.Duration {
				c := Start(b, tidald, Options{})
				defer c.Stop()
				healthy(c)
				leader, start := c.Member(c.Leader()).HTTP, time.Now()
				send(leader)
				return time.Since(start)
			}
			var raw, imported time.Duration
			var peak int64
			for b.Loop() {
				raw += inNewCluster(func(leader string) { ingestFile(b, leader, lines, rows) })
				imported += inNewCluster(func(leader string) {
					cmd := exec.CommandContext(b.Context(), tidalctl, "import", kind.name, csv, "--yes", "-o", "template={{.result.imported}}")
					cmd.Env = []string{contexts.EnvEndpoints + "=" + leader, "HOME=" + b.TempDir()}
					if out, err := cmd.Output(); err != nil || strings.TrimSpace(string(out)) != strconv.Itoa(rows) {
						b.Fatalf("imported %s of %d rows: %v", out, rows, err)
					}
					peak = max(peak, int64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss))
				})
			}
			if runtime.GOOS != "darwin" { // Other systems count in KiB.
				peak *= 1024
			}
			b.ReportMetric(float64(b.N*rows)/raw.Seconds(), "ingest-rows/s")
			b.ReportMetric(float64(b.N*rows)/imported.Seconds(), "import-rows/s")
			b.ReportMetric(raw.Seconds()/imported.Seconds(), "import/ingest")
			b.ReportMetric(float64(peak)/1e6, "peak-MB")
		})
	}
}

func writeRecords(b *testing.B, path string, write func(io.Writer)) {
	f, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	w := bufio.NewWriter(f)
	write(w)
	if err := cmp.Or(w.Flush(), f.Close()); err != nil {
		b.Fatal(err)
	}
}

// ingestFile streams a file of lines in one request.
func ingestFile(b *testing.B, endpoint, path string, lines int) {
	f, err := os.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	resp, err := http.Post(endpoint+"/ingest", "application/x-ndjson", f) // It closes the file.
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	last := ""
	for acks := bufio.NewScanner(resp.Body); acks.Scan(); {
		last = acks.Text()
	}
	if want := fmt.Sprintf(`{"done":true,"acked":%d,"refused":0}`, lines); last != want {
		b.Fatalf("the stream ended with %s, want %s", last, want)
	}
}
