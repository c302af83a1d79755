package fsm

import "testing"

func TestUsersFitAnOlderLevel(t *testing.T) {
	u := &Users{Left: "left", Expiry: "expiry", NoAccess: "a", RootKeys: "b"}
	older := u.AtLevel(4)
	if err := checkCommandLevel(4, SetUsers{Users: *older}); err != nil || older.Left != "left; expiry" {
		t.Errorf("AtLevel(4) = %+v with the error %v, want a record of level 4 that keeps the warning", older, err)
	}
	if u.AtLevel(3) != nil || u.AtLevel(5).Expiry != "expiry" {
		t.Errorf("AtLevel(3) = %+v and AtLevel(5) = %+v, want nil and the whole record", u.AtLevel(3), u.AtLevel(5))
	}
}
