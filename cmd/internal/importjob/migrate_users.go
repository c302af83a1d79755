package importjob

import (
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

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
