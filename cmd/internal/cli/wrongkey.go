package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
)

// ExplainWrongKey replaces an error about the keys of a remote with the problem and its remedy, if the
// command is attended. Otherwise it returns err.
func (e *Env) ExplainWrongKey(err error) error {
	wrong, ok := errors.AsType[*job.WrongKeyError](err)
	if !ok || !e.Attended || wrong.Side.Remote == "" || wrong.Side.Credentials.AccessKey == "" {
		return err
	}
	problem := job.KeyProblem(wrong.Codes)
	if problem == "" { // The error has a better remedy.
		return err
	}
	inCluster := wrong.Side.Credentials.AccessKey == job.MaskedSecret
	return errors.New(e.wrongKeyText(wrong.Side.Remote, problem, inCluster))
}

func (e *Env) wrongKeyText(name, problem string, inCluster bool) string {
	edit := cmdline.New("remote edit", name).With("--access-key", "KEY")
	if inCluster {
		edit = cmdline.New("ctl remote edit", name).With("--access-key", "KEY")
	} else if stored, _ := e.Remotes().Names(); !slices.Contains(stored, name) {
		return fmt.Sprintf("remote %s: %s; correct it in the arguments, the variables or the file that define the remote", name, problem)
	}
	return fmt.Sprintf("remote %s: %s; to enter the keys again, run %s", name, problem, edit)
}

const remoteUsage = "use it as %s:BUCKET/PREFIX/"

// AddedSuffix ends the message about a new remote. An attended command leaves it to ConnectionText.
func (e *Env) AddedSuffix(name string) string {
	if e.Attended {
		return ""
	}
	return fmt.Sprintf("; "+remoteUsage, name)
}

// ConnectionText describes the test of a remote without a bucket.
func (e *Env) ConnectionText(name string, result probe.Result, inCluster bool) string {
	text, codes, ok := result.Connection()
	text = display.EscapeControls(display.OneLine(text))
	switch problem := job.KeyProblem(codes); {
	case ok:
		return text + "\n" + fmt.Sprintf(remoteUsage, name)
	case problem != "":
		return "warning: " + e.wrongKeyText(name, problem, inCluster)
	}
	return fmt.Sprintf("warning: remote %s: %s", name, text)
}
