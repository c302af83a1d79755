package cli

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

func TestAwaitStartup(t *testing.T) {
	const never, exitedPID = -1, 1<<31 - 2
	ownPID := os.Getpid()
	for name, tt := range map[string]struct {
		pid          int
		locked, addr time.Duration // when the files are written, after the call begins at one minute
		want         time.Duration
	}{
		"no node":             {0, never, never, launchTimeout},
		"serving":             {ownPID, 0, time.Second, 0},
		"starting":            {ownPID, time.Minute, time.Minute + 2*time.Second, 2 * time.Second},
		"just launched":       {ownPID, time.Minute + launchTimeout/2, time.Minute + time.Second, time.Second},
		"crashed":             {exitedPID, 0, time.Second, launchTimeout},
		"restarting, stuck":   {ownPID, time.Minute - time.Second, 0, startupTimeout - time.Second},
		"stuck for some time": {ownPID, 0, never, 0},
	} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				writeAfter := func(delay time.Duration, path, text string) {
					if delay == never {
						return
					}
					time.AfterFunc(delay, func() {
						if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
							t.Error(err)
						}
						if err := os.Chtimes(path, time.Now(), time.Now()); err != nil {
							t.Error(err)
						}
					})
				}
				writeAfter(tt.locked, filepath.Join(data, "lock"), strconv.Itoa(tt.pid))
				writeAfter(tt.addr, client.AddrFile(data), "127.0.0.1:1")
				<-time.After(time.Minute)
				synctest.Wait()
				begin := time.Now()
				AwaitStartup(t.Context(), data)
				if got := time.Since(begin); got < tt.want || got > tt.want+2*startupPoll {
					t.Errorf("AwaitStartup() took %v, want %v", got, tt.want)
				}
			})
		})
	}
}
