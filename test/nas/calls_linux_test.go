//go:build integration

package nas

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

// calls returns the number of calls that an NFS mount has made for each operation.
func (s share) calls(t *testing.T) map[string]int {
	stats, err := os.ReadFile("/proc/self/mountstats")
	must(t, err)
	_, own, _ := strings.Cut(string(stats), " mounted on "+s.mount+" ")
	own, _, _ = strings.Cut(own, "\ndevice ")
	_, table, _ := strings.Cut(own, "per-op statistics\n")
	calls := map[string]int{}
	for line := range strings.Lines(table) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] != "0" {
			calls[strings.TrimSuffix(fields[0], ":")], err = strconv.Atoi(fields[1])
			must(t, err)
		}
	}
	return calls
}

// The counts of GETATTR depend on the time, because cached attributes expire. Those of these operations do not.
func testCalls(t *testing.T, p protocol) {
	const files, others = 60, 55 // The other calls are for directories, ACLs and the speed that the plan measures.
	from, to, u := newShare(t, p, "old"), newShare(t, p, "new"), newUser(t)
	for i := range files {
		write(t, from.disk, fmt.Sprint("f", i))
	}
	const withACL = 4
	for i := range withACL {
		run(t, "setfacl", "-m", "u:2003:r", fmt.Sprint(from.disk, "/f", files-1-i))
	}
	age()
	for pass, perFile := range []map[string]int{
		{"OPEN": 2, "OPEN_NOATTR": 1, "SETATTR": 2, "GETACL": 2, "LISTXATTRS": 2, "DELEGRETURN": 1},
		{"OPEN": 0, "OPEN_NOATTR": 0, "SETATTR": 0, "GETACL": 0, "LISTXATTRS": 0, "ACCESS": 0, "READ": 0},
	} {
		u.brigade(succeeds, "migrate", from.mount, to.mount+"/new", "--yes")
		source, destination := from.calls(t), to.calls(t)
		for op, most := range perFile {
			if n := source[op] + destination[op]; n > most*files+others {
				t.Errorf("pass %d made %d calls of %s for %d files, want %d for each", pass+1, n, op, files, most)
			}
		}
		if p == nfs42 && pass == 1 && destination["CLOSE"] < withACL {
			t.Errorf("the second pass made the calls %v, too few to compare the ACLs that the first has copied", destination)
		}
		from.remount(t)
		to.remount(t)
	}

	// A copy's mark does not hide a later change on either side.
	run(t, "setfacl", "-m", "u:2002:r", from.disk+"/f1", to.disk+"/new/f2")
	age()
	u.brigade(succeeds, "migrate", from.mount, to.mount+"/new", "--final", "--yes")
	if pending := run(t, "rsync", "-aAX", "--dry-run", "--itemize-changes", from.disk+"/", to.disk+"/new/"); pending != "" {
		t.Errorf("after the migration, rsync would still carry:\n%s", pending)
	}
}
