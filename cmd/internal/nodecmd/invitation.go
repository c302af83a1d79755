package nodecmd

import (
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// invitationVariable holds the token of an invitation. It has no flag, because other users can read
// a process's arguments.
const invitationVariable = "BRIGADE_INVITATION"

// readInvitation returns the token of an invitation, from the given file, the environment or a
// prompt.
func readInvitation(env *cli.Env, file string) (client.Token, error) {
	const prompt = "Invitation token"
	text, origin := env.Getenv(invitationVariable), invitationVariable
	switch {
	case file != "":
		content, err := fsutil.ReadSmall(file)
		if err != nil {
			return client.Token{}, fmt.Errorf("read the invitation: %w", err)
		}
		text, origin = string(content), file
	case text != "":
	case env.Interactive():
		fmt.Fprintln(env.Err, "To get a token, run brigade node invite on a node of the cluster.")
		answers, err := env.AskSecrets([]string{prompt})
		if err != nil {
			return client.Token{}, err
		}
		text, origin = answers[prompt], "the text entered"
	default:
		return client.Token{}, exitcode.UsageError(errors.New("--join needs an invitation, and there is no terminal to ask for it; " +
			"run brigade node invite on a node of the cluster, and set " + invitationVariable + " or --invitation-file, " +
			"or else pass --cluster-key-file"))
	}
	token, err := client.ParseInvitation(text)
	if err != nil {
		return token, exitcode.UsageError(fmt.Errorf("%s: %w", origin, err))
	}
	return token, nil
}
