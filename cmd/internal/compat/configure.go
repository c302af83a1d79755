package compat

import (
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// This file translates the commands with which scripts set up their remotes. Any argument may be a
// secret, so errors quote none.

// configures reports whether a command manages the remotes of mc or rclone.
func configures(verb string) bool {
	return verb == "alias" || verb == "config" || verb == "listremotes"
}

// configure translates "alias set", "config host add", "config create" and "listremotes". It returns nil
// for their sibling commands.
func (l *line) configure(args []string) ([]string, error) {
	words, flags, err := splitConfiguration(args)
	command := strings.Join(append([]string{l.verb}, words...), " ") + " "
	var in foreign.Inline
	var problem error
	switch {
	case command == "listremotes ":
		return []string{"remote", "list", "--names"}, err
	case strings.HasPrefix(command, "alias set "):
		words = words[1:]
		in, problem = aliasOf(words, flags)
	case strings.HasPrefix(command, "config host add ") && len(words) > 1:
		words = words[2:]
		in, problem = aliasOf(words, flags)
	case strings.HasPrefix(command, "config create "):
		words = words[1:]
		in, problem = createdRemote(words)
	default:
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if problem != nil {
		return nil, problem
	}
	if err := remote.CheckName(words[0]); err != nil {
		return nil, err
	}
	name, warnings, err := l.Define(in)
	l.warnOnce(warnings)
	if _, given := flags["--insecure"]; given && !strings.HasPrefix(in.Options["endpoint"], "http:") {
		l.remark(stillChecked)
	}
	// Both tools replace a remote of the same name.
	return []string{"remote", "import", "--typed=" + name, "--replace", words[0]}, err
}

// splitConfiguration separates the flags of those commands from their other arguments.
func splitConfiguration(args []string) (words []string, flags map[string]string, err error) {
	valued := strings.Fields("--api --path --lookup")
	switches := strings.Fields("--insecure --quiet -q --no-color --non-interactive --no-output --no-obscure --obscure")
	flags = map[string]string{}
	for i := 0; i < len(args); i++ {
		name, value, joined := strings.Cut(args[i], "=")
		switch {
		case args[i] == "--":
			return append(words, args[i+1:]...), flags, err
		case !isFlag(args[i]):
			words = append(words, args[i])
		case slices.Contains(valued, name) && !joined && i+1 < len(args):
			i++
			flags[name] = args[i]
		case slices.Contains(valued, name) || slices.Contains(switches, name):
			flags[name] = value
		default:
			err = errors.New("a flag is not supported here; allowed: " + strings.Join(slices.Concat(valued, switches), ", "))
		}
	}
	return words, flags, err
}

// aliasOf reads mc's NAME URL ACCESS_KEY SECRET_KEY, which old versions let the API follow.
func aliasOf(words []string, flags map[string]string) (foreign.Inline, error) {
	api := flags["--api"]
	if len(words) == 5 {
		api, words = words[4], words[:4]
	}
	if len(words) != 4 || !strings.Contains(words[1], "://") {
		return foreign.Inline{}, errors.New("an alias needs a name, a URL and two keys (is a shell variable unset?)")
	}
	options := map[string]string{"endpoint": words[1], "access_key_id": words[2], "secret_access_key": words[3]}
	if strings.EqualFold(api, "S3v2") {
		options["v2_auth"] = "true"
	}
	if flags["--path"] == "off" || flags["--lookup"] == "dns" {
		options["force_path_style"] = "false"
	}
	return foreign.Inline{Type: "s3", Options: options, Complete: true}, nil
}

// createdRemote reads rclone's NAME TYPE, followed by KEY=VALUE or KEY VALUE for each setting.
func createdRemote(words []string) (foreign.Inline, error) {
	incomplete := errors.New("a remote needs NAME TYPE KEY=VALUE (is a shell variable unset?)")
	if len(words) < 2 || words[1] == "" {
		return foreign.Inline{}, incomplete
	}
	in := foreign.Inline{Type: words[1], Options: map[string]string{}}
	for i := 2; i < len(words); i++ {
		key, value, joined := strings.Cut(words[i], "=")
		if !joined {
			i++
			if i == len(words) {
				return foreign.Inline{}, incomplete
			}
			value = words[i]
		}
		in.Options[key] = value
	}
	return in, nil
}
