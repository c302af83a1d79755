package switchover

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// maxAddress is the maximum length in bytes of an address that the gate reports.
const maxAddress = 200

// Admit checks the gate, and refuses a job that it must not switch. It changes nothing, and calls only
// Host.Inspect, so the job need not have started.
func (s *Switch) Admit(ctx context.Context) error {
	output, checkErr := s.do(ctx, Check)
	found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateScope, Addresses: addressesIn(output)})
	switch {
	case err != nil:
		return exitcode.FatalError(err)
	case found.Refusal != "":
		return exitcode.UsageError(fmt.Errorf("a gate cannot switch this job: %s", display.Printable(found.Refusal)))
	case found.Gated != "":
		return throughGateError(found.Gated)
	case found.Partial != "" && !s.Partial:
		return exitcode.UsageError(fmt.Errorf("the gate switches the whole server, but the migration is partial: %s; "+
			"if applications need nothing else, add --switch-partial", display.Printable(found.Partial)))
	case checkErr != nil:
		return exitcode.FatalError(checkErr)
	}
	s.servers = found.Servers
	s.noteUnlisted(found)
	return nil
}

// admitKeys refuses a switch that would lock applications out. Only a pass surveys their keys.
func (s *Switch) admitKeys(leftovers []client.Leftover) error {
	for _, l := range leftovers {
		if l.Code == leftbehind.CodeUsers && locksOut(l.Cause) && !s.Partial {
			return exitcode.UsageError(fmt.Errorf("the destination may reject these keys: %s; give them access there, "+
				"which migration.users=true does or checks, or add --switch-partial", display.Printable(l.Detail)))
		}
	}
	return nil
}

func locksOut(cause string) bool {
	return cause == leftbehind.CauseNotRequested || cause == leftbehind.CauseNoAccess
}

func throughGateError(side string) error {
	return exitcode.UsageError(fmt.Errorf("the job reaches its %s through the gate; give it that server's own address",
		display.Printable(side)))
}

// addressesIn returns the URLs in the lines "address URL" of the output of Check.
func addressesIn(output string) (addresses []string) {
	for line := range strings.Lines(output) {
		text, found := strings.CutPrefix(strings.TrimSpace(line), "address ")
		if !found || len(text) > maxAddress || len(addresses) == fsm.MaxGateServers {
			continue
		}
		if u, err := url.Parse(text); err == nil && u.Host != "" {
			addresses = append(addresses, u.Scheme+"://"+u.Host)
		}
	}
	return addresses
}
