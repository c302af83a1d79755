package xattr

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
)

func testSID(id byte) string { return "\x01\x01\x00\x00\x00\x00\x00\x05" + string([]byte{id, 0, 0, 0}) }

func TestDescriptorsSurviveEncodingAndDamage(t *testing.T) {
	random := rand.New(rand.NewPCG(seeds.For(t), 0))
	sid := func() string { return testSID(byte(random.IntN(5))) }
	for range 300 {
		want := descriptor{owner: sid(), group: sid(), hasACL: random.IntN(9) > 0, protected: random.IntN(2) == 0}
		for i := random.IntN(5); want.hasACL && i > 0; i-- {
			want.entries = append(want.entries, smbEntry{byte(random.IntN(10)), byte(random.IntN(32)), random.Uint32(), sid()})
		}
		text := want.encode()
		if got, ok := parseDescriptor(text); !ok || !reflect.DeepEqual(got, want) {
			t.Fatalf("parseDescriptor(%q) = %+v, %t; want %+v", text, got, ok, want)
		}
		if got := joinSMB(smbAttributes(text)); got != text {
			t.Fatalf("joinSMB(smbAttributes(%q)) = %q", text, got)
		}
		if _, ok := parseDescriptor(text[:random.IntN(len(text))]); ok {
			t.Fatalf("parseDescriptor accepts a part of %q", text)
		}
		damaged := []byte(text)
		damaged[random.IntN(len(damaged))] = byte(random.IntN(256))
		parseDescriptor(string(damaged)) // It must not panic.
	}
}

// The masks are those that Samba 4.17 shows for the modes 755, 644 and 600.
func TestWhichSMBACLsSayMoreThanTheirShare(t *testing.T) {
	const full, readWrite, readExecute, read, deny = 0x1f01ff, 0x1f019f, 0x1200a9, 0x120089, 1
	const heirs = smbInheritable | smbOnlyHeirs
	root, wheel, alice, team, bob, everyone := testSID(1), testSID(2), testSID(3), testSID(4), testSID(5), testSID(6)
	allow := func(who string, perms uint32, flags byte) smbEntry { return smbEntry{smbAllow, flags, perms, who} }
	of := func(owner, group string, entries ...smbEntry) descriptor {
		return descriptor{owner: owner, group: group, hasACL: true, entries: entries}
	}
	samba := of(root, wheel, allow(root, full, 0), allow(wheel, readExecute, 0), allow(everyone, readExecute, 0))
	windows := of(root, wheel, allow(root, full, smbInheritable), allow(creatorOwner, full, heirs), allow(everyone, read, smbInheritable))
	public := func(more ...smbEntry) descriptor {
		return of(alice, team, append(more, allow(alice, readWrite, 0), allow(team, read, 0), allow(everyone, read, 0))...)
	}
	inherited := of(alice, team, allow(root, full, smbInherited), allow(alice, full, smbInherited), allow(everyone, read, smbInherited))
	for name, c := range map[string]struct {
		file, share    descriptor
		follows, hides bool
	}{
		"the share itself":      {windows, windows, true, false},
		"a public file":         {public(), samba, true, false},
		"inherited from it":     {inherited, windows, true, false},
		"no ACL":                {descriptor{}, samba, true, false},
		"an entry of no rights": {public(allow(bob, 0, 0)), samba, false, true},
		"a private file":        {of(alice, team, allow(alice, readWrite, 0), allow(team, 0, 0), allow(everyone, 0, 0)), samba, false, true},
		"an empty ACL":          {of(alice, team), samba, false, true},
		"a named user":          {public(allow(bob, read, 0)), samba, false, false},
		"a denial":              {public(smbEntry{deny, 0, 0x10000, bob}), samba, false, false},
		"a denial of reads":     {public(smbEntry{deny, 0, read, bob}), samba, false, true},
		"the group writes":      {public(allow(team, readWrite, 0)), samba, false, false},
		"only for new files":    {public(allow(bob, read, heirs)), samba, false, false},
		"without administrator": {public(), windows, false, false},
	} {
		if got := c.file.follows(c.share); got != c.follows {
			t.Errorf("%s: follows() = %t, want %t", name, got, c.follows)
		}
		if got := c.file.hides(c.share); got != c.hides {
			t.Errorf("%s: hides() = %t, want %t", name, got, c.hides)
		}
	}
}
