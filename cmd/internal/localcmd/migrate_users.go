package localcmd

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/render"
)

// asksAboutRootKeys reports whether the operator is asked about keys of root that would gain access. --yes
// is no answer to that. u may be nil.
func (a *app) asksAboutRootKeys(f *importFlags, u *fsm.Users) bool {
	if u == nil || u.RootKeys == "" {
		return false
	}
	return a.Interactive() && !f.yes && !f.dryRun
}

// askAboutRootKeys sets migration.users_root_keys to the operator's answer.
func (a *app) askAboutRootKeys(ctx context.Context, j *conf.Job, u *fsm.Users) error {
	fmt.Fprintf(a.Err, "access keys of root would gain access at the destination:\n  %s\n", display.Printable(u.RootKeys))
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	yes, err := a.Ask(stop.Soft, a.In, "Should Brigade carry them anyway? If not, their applications need new keys.")
	if err != nil {
		return exitcode.Reported(exitcode.Interrupted)
	}
	answer := fsm.RootKeysLeave
	if yes {
		answer = fsm.RootKeysCarry
	}
	assignment := "migration.users_root_keys=" + answer
	fmt.Fprintf(a.Err, "later runs ask again unless they set %s\n", assignment)
	return j.Assign(assignment)
}

// checkUsers rejects a last pass whose plan shows that it could not install the users. u may be nil.
func (a *app) checkUsers(f *importFlags, u *fsm.Users) error {
	if u == nil || u.Problem == "" || !f.migration.final || f.dryRun {
		return nil
	}
	fmt.Fprintf(a.Err, "nothing was written, so do not switch yet\n%s, run %s\n",
		display.Printable(migration.UsersAdvice(u.Problem, u.Advice)), a.commandSetting(u.Advice...))
	return exitcode.Reported(exitcode.Usage)
}

// usersNote describes the keys that a finished migration has verified, or returns "".
func usersNote(j *fsm.Job) string {
	if j == nil || j.VerifiedKeys() == 0 {
		return ""
	}
	return render.VerifiedKeysText(int64(j.VerifiedKeys()))
}
