package gate

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

const (
	shippedAddress = "127.0.0.1:8900"
	stateDir       = "chroot/brigade-gate" // relative to the gate's directory
)

// install writes the files that the guide has the operator install, below the gate's directory.
func (g *Gate) install(t testing.TB, o Options) {
	t.Helper()
	must(t, os.MkdirAll(g.path(stateDir), 0o755))
	must(t, os.Chmod(g.path(stateDir), 0o777)) // for the user haproxy; the gate's directory is private
	writeFile(t, g.path(stateDir+"/upstream"), "old\n")
	writeFile(t, g.path("haproxy.cfg"), g.debianConfig(t))

	config := readFile(t, shipped(t, "brigade-gate.cfg"))
	config = replace(t, config, "/etc/haproxy/brigade-gate.lua", shipped(t, "brigade-gate.lua"))
	config = replace(t, config, "http://"+shippedAddress, g.URL)
	config = replace(t, config, shippedAddress, g.addr)
	config = replace(t, config, `server node1 old\S+(.*)`, serverLines(append([]string{o.Old}, o.OldNodes...), o.CAFile))
	config = replace(t, config, `server node1 new\S+(.*)`, serverLines([]string{o.New}, o.CAFile))
	writeFile(t, g.path("brigade-gate.cfg"), config)

	g.Program, g.BackProgram = g.wrap(t, "haproxy-switch"), g.wrap(t, "haproxy-switch-back")
}

// debianConfig returns the configuration of Debian's package, with private paths.
func (g *Gate) debianConfig(t testing.TB) string {
	t.Helper()
	config := readFile(t, "/etc/haproxy/haproxy.cfg")
	config = replace(t, config, `(\s+log /dev/log.*)+`, "\n\tlog stderr local0 notice\n\tmaxconn 200")
	config = replace(t, config, "/run/haproxy", g.dir)
	if os.Geteuid() == 0 {
		return replace(t, config, "/var/lib/haproxy", g.path("chroot"))
	}
	config = replace(t, config, "(user|group) haproxy", "")
	return replace(t, config, "chroot .*", "setenv BRIGADE_GATE_DIR "+g.path(stateDir))
}

// serverLines returns a template for replace, in which ${1} holds the options of the shipped line.
func serverLines(urls []string, caFile string) string {
	var lines strings.Builder
	for i, url := range urls {
		scheme, addr, _ := strings.Cut(url, "://")
		fmt.Fprintf(&lines, "server node%d %s${1}", i+1, addr)
		if scheme == "https" {
			lines.WriteString(" ssl verify required ca-file " + caFile)
		}
		lines.WriteString("\n")
	}
	return lines.String()
}

// wrap returns the path of a script that runs a shipped program with this gate's paths.
func (g *Gate) wrap(t testing.TB, program string) string {
	t.Helper()
	writeScript(t, g.path(program), fmt.Sprintf(`HAPROXY_MASTER_SOCKET='%s' HAPROXY_GATE_DIR='%s' exec '%s' "$@"`,
		g.path("master.sock"), g.path(stateDir), shipped(t, program)))
	return g.path(program)
}

func (g *Gate) nginxConfig(t testing.TB, addr string) string {
	t.Helper()
	return fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server {
    listen %s;
    %s
  }
}
`, addr, replace(t, readFile(t, shipped(t, "nginx.conf")), shippedAddress, g.addr))
}

// shipped returns the path of a file in deploy/haproxy.
func shipped(t testing.TB, name string) string {
	t.Helper()
	dir, err := os.Getwd()
	must(t, err)
	for ; dir != "/"; dir = filepath.Dir(dir) {
		path := filepath.Join(dir, "deploy", "haproxy", name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	t.Fatalf("found no deploy/haproxy/%s above the working directory", name)
	return ""
}

// replace replaces the matches of a regular expression, and fails the test if there are none.
func replace(t testing.TB, text, pattern, template string) string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	if !re.MatchString(text) {
		t.Fatalf("found no match for %q in:\n%s", pattern, text)
	}
	return re.ReplaceAllString(text, template)
}

func readFile(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

func writeScript(t testing.TB, path, body string) {
	t.Helper()
	// A child that inherited the open file would make running the script fail with ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must(t, os.WriteFile(path, []byte("#!/bin/bash\n"+body+"\n"), 0o755))
}
