package cluster

import (
	"fmt"
	"testing"
	"time"
)

// TestNewNodesAreTakenUpForYears fills the table with nodes that are gone, then with nodes that are alive.
func TestNewNodesAreTakenUpForYears(t *testing.T) {
	tb := newMemberTable()
	for i := range maxMembers {
		tb.put(Member{ID: fmt.Sprintf("old-%d", i)}, planNow.Add(time.Duration(i)*time.Hour))
	}
	for i := range maxMembers + 1 {
		id := fmt.Sprintf("new-%d", i)
		tb.put(Member{ID: id, Alive: true}, planNow)
		if _, known := tb.get(id); !known {
			t.Fatalf("node %d never joins", i+1)
		}
		if _, known := tb.get("old-0"); known {
			t.Fatal("the one gone for longest is kept")
		}
	}
	if n := tb.count(); n != maxMembers+1 {
		t.Errorf("%d members are remembered", n)
	}
}
