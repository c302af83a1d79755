package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/internal/deploy/sshhost"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

const (
	sshPort     = 22
	maxParallel = 64
	maxPassword = 4096 // maximum size of a password file, in bytes
)

// PasswordVariable is the environment variable that may hold the SSH password.
const PasswordVariable = "BRIGADE_SSH_PASSWORD"

// Options selects the machines and configures the SSH login. The fields up to Timeout hold the
// flags of brigade deploy, and errors refer to those flags.
type Options struct {
	Hosts        string   // file that lists the machines; "" tries the default names
	Only         []string // subset of the list; empty means all
	User         string
	Port         int
	Identity     []string // private key files
	PasswordFile string
	AskPassword  bool
	KnownHosts   string
	AcceptNew    bool
	Parallel     int
	Timeout      time.Duration // how long to wait for each node to become ready

	// Connected requires that the machines can reach each other at the listed addresses.
	Connected bool

	Getenv     func(string) string
	Warnings   io.Writer
	AskSecrets func(names []string) (map[string]string, error)
}

// loadHosts reads the host list, and the login settings from a sys.properties file next to it.
func (o *Options) loadHosts() (all []*host, login ossimport.Login, err error) {
	if o.Parallel < 1 || o.Parallel > maxParallel {
		return nil, login, exitcode.BadFlag("parallel", "%d is out of range; allowed: 1 to %d", o.Parallel, maxParallel)
	}
	if o.Port < 0 || o.Port > 65535 {
		return nil, login, exitcode.BadFlag("port", "%d is not a valid port number", o.Port)
	}
	if o.Timeout <= 0 {
		return nil, login, exitcode.BadFlag("timeout", "%v is not a positive duration", o.Timeout)
	}
	name, err := o.listFile()
	if err != nil {
		return nil, login, err
	}
	listed, err := conf.LoadHosts(name)
	if err == nil && o.Connected {
		err = checkReachable(name, listed)
	}
	if err != nil {
		return nil, login, exitcode.UsageError(err)
	}
	beside := filepath.Join(filepath.Dir(name), "sys.properties")
	if data, err := fsutil.ReadLimited(beside, conf.MaxFile); err == nil {
		if login, err = ossimport.ReadLogin(beside, data); err != nil {
			return nil, login, exitcode.UsageError(err)
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, login, exitcode.UsageError(err)
	}
	if listed, err = o.selectHosts(name, listed); err != nil {
		return nil, login, err
	}
	for _, h := range listed {
		h.User = cmp.Or(h.User, o.User, login.User)
		if h.User == "" {
			if h.User, err = currentUser(); err != nil {
				return nil, login, err
			}
		}
		h.Port = cmp.Or(h.Port, o.Port, login.Port, sshPort)
		all = append(all, &host{name: h.Name, address: h.Name, login: h})
	}
	return all, login, nil
}

// checkReachable rejects loopback addresses in a list of several hosts, because the other machines
// could not connect to them.
func checkReachable(list string, hosts []conf.Host) error {
	i := slices.IndexFunc(hosts, func(h conf.Host) bool { return client.IsLoopback(h.Name) })
	if i < 0 || len(hosts) == 1 {
		return nil
	}
	return fmt.Errorf("%s: %s is a loopback address; use an address at which the other machines can reach this one", list, hosts[i].Name)
}

// listFile returns the path of the host list.
func (o *Options) listFile() (string, error) {
	if o.Hosts != "" {
		return o.Hosts, nil
	}
	usual := []string{filepath.Join("conf", "workers"), "machines_ip.cfg"}
	for _, name := range usual {
		if _, err := os.Stat(name); err == nil {
			return name, nil
		}
	}
	return "", exitcode.BadFlag("hosts", "required, because there is no %s in the current directory; specify a file with one host per line", strings.Join(usual, " or "))
}

// selectHosts returns the hosts selected by --ip, or all of them if the flag is not set.
func (o *Options) selectHosts(list string, hosts []conf.Host) (all []conf.Host, err error) {
	if len(o.Only) == 0 {
		return hosts, nil
	}
	for _, name := range o.Only {
		i := slices.IndexFunc(hosts, func(h conf.Host) bool { return h.Name == strings.Trim(name, "[] ") })
		if i < 0 {
			return nil, exitcode.BadFlag("ip", "%s does not list %q", list, name)
		}
		all = append(all, hosts[i])
	}
	return all, nil
}

func currentUser() (string, error) {
	own, err := user.Current()
	if err != nil {
		return "", exitcode.FatalError(fmt.Errorf("determine the current user: %w; specify one with --user", err))
	}
	return own.Username, nil
}

// dialer loads the SSH keys, the password and the known hosts, and returns a dialer that uses them.
func (o *Options) dialer(login ossimport.Login) (*sshhost.Dialer, error) {
	password, err := o.password(login)
	if err != nil {
		return nil, err
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("find the home directory: %w", err))
	}
	o.warnExposed(o.PasswordFile)
	folder := filepath.Join(home, ".ssh")
	named := o.Identity
	if len(named) == 0 && login.KeyFile != "" {
		named = []string{login.KeyFile}
	}
	o.warnExposed(named...)
	identity, err := sshhost.NewIdentity(named, o.Getenv("SSH_AUTH_SOCK"), []string{
		filepath.Join(folder, "id_ed25519"), filepath.Join(folder, "id_ecdsa"), filepath.Join(folder, "id_rsa"),
	}, sshhost.Secrets{Password: password, Passphrase: func(file string) (string, error) {
		const question = "passphrase"
		answers, err := o.AskSecrets([]string{question})
		if err != nil {
			return "", fmt.Errorf("the key %s has a passphrase, but there is no terminal to prompt for it; add the key to an SSH agent", file)
		}
		return answers[question], nil
	}})
	if err != nil {
		return nil, exitcode.FatalError(err)
	}
	known, err := sshhost.OpenKnownHosts(cmp.Or(o.KnownHosts, filepath.Join(folder, "known_hosts")), o.AcceptNew, "/etc/ssh/ssh_known_hosts")
	if err != nil {
		return nil, exitcode.FatalError(err)
	}
	return &sshhost.Dialer{Identity: identity, Known: known}, nil
}

// password returns the SSH password supplied by the user, or else the one from sys.properties. It
// returns "" if there is none.
func (o *Options) password(login ossimport.Login) (string, error) {
	switch {
	case o.AskPassword:
		const question = "password"
		answers, err := o.AskSecrets([]string{question})
		return answers[question], err
	case o.PasswordFile != "":
		info, err := os.Stat(o.PasswordFile)
		if err == nil && (info.IsDir() || info.Size() > maxPassword) {
			err = errors.New("expected a file with the password on a single line")
		}
		var text []byte
		if err == nil {
			text, err = fsutil.ReadLimited(o.PasswordFile, maxPassword)
		}
		if err != nil {
			return "", exitcode.BadFlag("password-file", "%w", err)
		}
		return strings.TrimRight(string(text), "\r\n"), nil
	}
	return cmp.Or(o.Getenv(PasswordVariable), login.Password), nil
}
