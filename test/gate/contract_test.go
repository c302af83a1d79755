//go:build integration && linux

package gate

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

func TestContractSteps(t *testing.T) {
	reads := []string{"GET /b/k", "HEAD /b/k", "OPTIONS /b/k", "GET /b?uploads", "POST /b/k?select&select-type=2"}
	uploads := []string{"POST /b/k?uploads", "POST /b/k?uploads=", "POST /b/k?x-id=CreateMultipartUpload&uploads"}
	writes := []string{
		"PUT /b/uploads", "DELETE /b/k", "POST /b?delete", "POST /b", "PUT /b/k?partNumber=1&uploadId=1",
		"POST /b/k?uploadId=uploads", "PUT /minio/admin/v3/add-user",
	}
	steps := func(f *fixture) {
		if got, want := f.begin("check").Result().Stdout, "address "+f.URL+"\n"; got != want {
			f.t.Errorf("check printed %q, want %q", got, want)
		}
		f.run(0, "check", "release", "hold-uploads", "hold-uploads")
		heldUploads := f.pending(uploads...)
		f.expect("old", slices.Concat(reads, writes)...)
		f.run(0, "hold", "hold", "check")
		heldWrites := f.pending(writes...)
		f.expect("old", reads...)
		f.run(0, "switch", "switch")
		f.expect("new", reads...)
		f.run(0, "release", "release", "switch")
		heldUploads("new")
		heldWrites("new")
	}
	t.Run("alone", func(t *testing.T) { steps(plainFixture(t)) })
	t.Run("behind nginx, with TLS upstreams", func(t *testing.T) {
		t.Parallel()
		cert := tlstest.SelfSigned(t)
		caFile, _ := cert.Files(t)
		steps(newFixture(t, Options{Nginx: true, CAFile: caFile}, cert))
	})
}

func TestContractSwitchNeedsAnUnbrokenHold(t *testing.T) {
	for name, prepare := range map[string]func(*fixture){
		"no hold":      func(*fixture) {},
		"only uploads": func(f *fixture) { f.run(0, "hold-uploads") },
		"released":     func(f *fixture) { f.run(0, "hold", "release") },
		"started over": func(f *fixture) { f.run(0, "hold", "hold-uploads") },
		"restarted": func(f *fixture) {
			f.run(0, "hold")
			f.Kill()
			f.run(1, "switch", "release", "check")
			f.Restart(f.t)
		},
		"reloaded": func(f *fixture) {
			f.run(0, "hold")
			f.Reload(f.t)
		},
		"lapsed": func(f *fixture) {
			f.deadline = 1
			f.begin("hold").Result() // On a busy machine, the hold can lapse before this step ends.
			f.expect("old", "PUT /k")
		},
		"clock set back after a lapse": func(f *fixture) {
			f.run(0, "hold")
			path := f.path(stateDir + "/hold")
			period := readFile(f.t, path)
			writeFile(f.t, path, "writes 1 2")
			f.expect("old", "PUT /k")
			writeFile(f.t, path, period)
		},
		"hold killed with a write in flight": func(f *fixture) {
			f.inFlight("PUT /slow")
			hold := startGroup(f.t, f.path("log"), f.program().Command(f.t.Context(), "hold"))
			f.waitForHold("writes")
			killGroup(hold)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := plainFixture(t)
			prepare(f)
			f.run(3, "switch", "switch")
			f.run(0, "release")
			f.expect("old", "PUT /k", "GET /k")
			f.Restart(t)
			f.expect("old", "PUT /k")
			f.deadline = 3600
			f.run(0, "hold-uploads", "hold", "switch", "release")
			f.expect("new", "PUT /k")
		})
	}
}

func TestContractHoldWaitsForRequestsInFlight(t *testing.T) {
	for _, c := range []struct {
		step, level, request string
		reload               bool
	}{
		{"hold-uploads", "uploads", "POST /slow?uploads", false},
		{"hold", "writes", "PUT /slow", false},
		{"hold", "writes", "PUT /slow", true},
	} {
		t.Run(fmt.Sprintf("%s, reload=%t", c.step, c.reload), func(t *testing.T) {
			f := plainFixture(t)
			slow := f.inFlight(c.request)
			if c.reload {
				f.Reload(t)
			}
			hold := f.begin(c.step)
			f.waitForHold(c.level)
			if _, err := hold.Wait(observation); err == nil {
				t.Fatalf("%s ended with a request in flight: %+v", c.step, hold.Result())
			}
			f.finishSlow()
			slow("old")
			if got := hold.Result(); got.Code != 0 {
				t.Fatalf("%s: got %+v, want exit code 0", c.step, got)
			}
		})
	}
}

func TestContractHoldFailsIfAWriteOutlastsIt(t *testing.T) {
	f := plainFixture(t)
	f.inFlight("PUT /slow")
	f.deadline = 1
	f.run(1, "hold")
	f.expect("old", "PUT /k")
	f.run(3, "switch")
}

// A worker from before a reload keeps its downloads and its idle connections.
func TestContractCoversWorkersFromBeforeAReload(t *testing.T) {
	f := plainFixture(t)
	f.client.Transport = &http.Transport{}
	download := f.inFlight("GET /slow")
	f.expect("old", "PUT /k")
	f.Reload(t)
	f.run(0, "hold-uploads", "hold")
	held := f.pending("PUT /k")
	f.run(0, "switch", "release")
	held("new")
	f.finishSlow()
	download("old")
}

func TestContractUpstreamSurvivesRestarts(t *testing.T) {
	f := plainFixture(t)
	for _, upstream := range []string{"new", "old"} {
		f.run(0, "check", "hold", "switch")
		f.Restart(t)
		f.run(0, "switch", "release")
		f.expect(upstream, "PUT /k", "GET /k")
		f.Reload(t)
		f.run(1, "check", "hold-uploads", "hold")
		f.expect(upstream, "PUT /k", "GET /k")
		f.Program = f.BackProgram
	}
}

func TestContractDropsAHeldWriteThatItsClientAbandoned(t *testing.T) {
	f := plainFixture(t)
	f.run(0, "hold")
	conn, err := net.Dial("tcp", f.addr)
	must(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "PUT /abandoned HTTP/1.1\r\nHost: s3\r\nContent-Length: 4\r\n\r\ndata")
	time.Sleep(observation)
	conn.(*net.TCPConn).CloseWrite()
	conn.SetDeadline(time.Now().Add(timeout))
	io.Copy(io.Discard, conn)
	f.run(0, "hold", "switch", "release")
	f.expect("new", "PUT /k")
	if got, want := f.arrived(), []string{"new PUT /k"}; !slices.Equal(got, want) {
		t.Errorf("the servers received %q, want %q", got, want)
	}
}

func TestContractNeverGuessesTheUpstream(t *testing.T) {
	f := plainFixture(t)
	must(t, os.Remove(f.path(stateDir+"/upstream")))
	f.expect("status 503 with Brigade-Gate: none", "PUT /k", "GET /k")
	f.run(1, "check", "hold", "switch")
}

func TestContractCheckFindsObstacles(t *testing.T) {
	t.Run("untrusted certificate", func(t *testing.T) {
		caFile, _ := tlstest.SelfSigned(t).Files(t)
		f := newFixture(t, Options{CAFile: caFile}, tlstest.SelfSigned(t))
		waitFor(t, "check to fail", func() bool { return f.begin("check").Result().Code == 1 })
		f.run(1, "hold-uploads", "hold")
	})
	t.Run("state cannot be saved", func(t *testing.T) {
		f := plainFixture(t)
		must(t, os.Chmod(f.path(stateDir), 0o555))
		defer os.Chmod(f.path(stateDir), 0o755)
		f.run(1, "check", "hold")
		f.expect("old", "PUT /k")
	})
	t.Run("invalid usage", func(t *testing.T) {
		f := plainFixture(t)
		f.run(2, "", "swich")
		f.deadline = -1
		f.run(2, "hold")
	})
}

func TestContractRaces(t *testing.T) { raceSwitch(t, 5) }

// raceSwitch disturbs "switch" at random moments while clients write. Whatever the result is, all
// writes since the hold must reach the server that the result names.
func raceSwitch(t *testing.T, rounds int) {
	f := plainFixture(t)
	random := rand.New(rand.NewPCG(seeds.For(t), 0))
	from, to := "old", "new"
	switched := 0
	for round := range rounds {
		start := time.Now()
		f.run(0, "hold")
		delay := time.Duration(random.Int64N(int64(time.Since(start) / 2)))
		before := len(f.arrived())
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() { f.do("PUT /k") })
		}
		first := startGroup(t, os.DevNull, f.program().Command(t.Context(), "switch"))
		time.Sleep(delay)
		disturbances := []func(){
			func() { writeFile(t, f.path(stateDir+"/hold"), "writes 1 2") }, // The hold lapses.
			func() { f.run(0, "release") },
			func() { f.Reload(t) },
			func() { f.Restart(t) },
			func() { killGroup(first) },
		}
		disturbances[round%len(disturbances)]()

		code := first.State().ExitCode()
		for code != 0 && code != 3 {
			f.Upstream(t)
			code = f.begin("switch").Result().Code
		}
		f.run(0, "release")
		f.run(code, "switch")
		if code == 0 {
			switched++
			from, to = to, from
			f.Program, f.BackProgram = f.BackProgram, f.Program
		}
		clients.Wait()
		f.expect(from, "PUT /k")
		for _, arrival := range f.arrived()[before:] {
			if !strings.HasPrefix(arrival, from) {
				t.Fatalf("round %d: switch exited with %d and got %q, want only writes to %s", round, code, arrival, from)
			}
		}
	}
	t.Logf("%d of %d rounds switched", switched, rounds)
}
