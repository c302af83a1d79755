package ctl

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"html"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

func newCtlOpen(a *app, f *clientFlags) *cobra.Command {
	var role, expires string
	var printed bool
	cmd := &cobra.Command{
		Use:   "open",
		Short: "Open the web UI in a browser",
		Long: `Print a sign-in link for the web UI and, on a desktop, open it in a browser. The
link can be used once and expires after ten minutes. The web UI shows the live
status of jobs and nodes. If your role allows it, you can also pause and resume
jobs and change their limits there.

If you are an admin, a new token is created for the browser. It is valid for one
day, or as set by --expires, and appears in "brigade ctl token list". Remove the
token to sign the browser out. Use --role to create a link for someone who
should have less access than you.

If you are not an admin, the browser is signed in with your own token.`,
		Example: `  brigade ctl open
  brigade ctl open --role viewer --expires 7d --print`,
		Args: term.ArgCount(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			wanted, err := parseToken("", role, expires, false)
			if err != nil {
				return err
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				address, err := a.pageLink(ctx, c, wanted, cmd.Flag("role").Changed || cmd.Flag("expires").Changed)
				if err != nil {
					return err
				}
				if term.WantsJSON(cmd) {
					return a.PrintJSON(map[string]string{"url": address})
				}
				if _, err := fmt.Fprintln(a.Out, address); err != nil || printed || !a.Interactive() {
					return err
				}
				if hint := tunnelHint(a.Getenv, address); hint != "" {
					fmt.Fprintln(a.Err, hint)
				}
				if err := openBrowser(ctx, a.Getenv, address); err != nil {
					fmt.Fprintf(a.Err, "could not open a browser: %v; open the link manually\n", err)
				}
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&role, "role", "", "the browser's `ROLE`: viewer, operator or admin (default: your own role)")
	term.CompleteFlag(cmd, "role", term.OneOf(string(fsm.Viewer), string(fsm.Operator), string(fsm.Admin)))
	cmd.Flags().StringVar(&expires, "expires", "1d", "keep the browser signed in for `DURATION`, such as 12h or 7d")
	cmd.Flags().BoolVar(&printed, "print", false, "print the link without opening a browser")
	return cmd
}

// tunnelHint says how to reach a link on loopback from the other end of an SSH session. It returns ""
// if the link needs no tunnel.
func tunnelHint(getenv func(string) string, address string) string {
	session := strings.Fields(getenv("SSH_CONNECTION")) // the client's address and port, then the server's
	link, err := url.Parse(address)
	if len(session) != 4 || err != nil || !net.ParseIP(link.Hostname()).IsLoopback() {
		return ""
	}
	return fmt.Sprintf("to open the link on your own computer, forward the port from there: ssh -L %s:%s %s",
		link.Port(), link.Host, display.Printable(session[2]))
}

// pageLink returns a sign-in link for the web UI. If the caller is an admin or needToken is
// set, it creates a token for the browser, because the token in a data directory is not valid on
// other nodes. That takes a leader, so without one the link has the caller's token, unless needToken
// is set.
func (a *app) pageLink(ctx context.Context, c *client.Client, wanted client.NewToken, needToken bool) (string, error) {
	own, err := c.OwnToken(ctx)
	if err != nil {
		return "", err
	}
	wanted.Role = cmp.Or(wanted.Role, own.Role)
	token := "" // the caller's
	switch {
	case needToken:
		token, err = addBrowserToken(ctx, c, wanted)
	case own.Role == fsm.Admin:
		if !own.Stale {
			token, err = addBrowserToken(ctx, c, wanted)
		}
		if own.Stale || hasCode(err, client.CodeNoLeader) {
			fmt.Fprintln(a.Err, "note: the cluster has no leader, so the link signs in with your own token")
			err = nil
		}
	}
	if err != nil {
		return "", err
	}
	link, err := c.Link(ctx, token)
	if err != nil {
		return "", err
	}
	return c.URL(link), nil
}

// addBrowserToken creates a token for a single browser.
func addBrowserToken(ctx context.Context, c *client.Client, wanted client.NewToken) (string, error) {
	removeExpiredBrowserTokens(ctx, c)
	var random [4]byte
	rand.Read(random[:]) // rand.Read never returns an error
	wanted.Name = browserPrefix + hex.EncodeToString(random[:])
	made, err := c.AddToken(ctx, wanted)
	if err != nil {
		return "", err
	}
	return made.Token, nil
}

const browserPrefix = "browser-"

// removeExpiredBrowserTokens removes expired browser tokens, which nothing else cleans up. It
// ignores errors, because expired tokens are harmless.
func removeExpiredBrowserTokens(ctx context.Context, c *client.Client) {
	list, err := c.Tokens(ctx)
	if err != nil {
		return
	}
	for _, t := range list.Tokens {
		if t.Expired && strings.HasPrefix(t.Name, browserPrefix) && c.RemoveToken(ctx, t.Name) != nil {
			return
		}
	}
}

// openBrowser opens address in the desktop's browser. It passes the browser a file that redirects
// to the address, because other users can read a process's arguments.
func openBrowser(ctx context.Context, getenv func(string) string, address string) error {
	name, args := "xdg-open", []string(nil)
	switch runtime.GOOS {
	case "darwin":
		name = "open"
	case "windows":
		name, args = "rundll32", []string{"url.dll,FileProtocolHandler"}
	default:
		if getenv("DISPLAY") == "" && getenv("WAYLAND_DISPLAY") == "" {
			return nil // there is no desktop
		}
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	if dir = filepath.Join(dir, "brigade"); os.MkdirAll(dir, 0o700) != nil {
		return fmt.Errorf("cannot create the directory %s", dir)
	}
	// The file is never removed. That is harmless, because the link in it works only once.
	file := filepath.Join(dir, "open.html")
	if err := os.Remove(file); err != nil && !os.IsNotExist(err) {
		return err
	}
	page := `<!doctype html><meta charset="utf-8"><meta http-equiv="refresh" content="0; url=` + html.EscapeString(address) + `">`
	if err := os.WriteFile(file, []byte(page), 0o600); err != nil {
		return err
	}
	return exec.CommandContext(ctx, name, append(args, file)...).Run()
}
