package pod

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/tools/cmdline"
)

// A stamp is a disabled user whose name is one of these prefixes and a checksum. The chart puts one into the file with
// the settings, and one into the file with the users. RAFT DIFF thus shows which revision of each file a node has, and
// ACL USERS shows which revision the group has been given.
const (
	settingsStamp = "chart-settings-"
	usersStamp    = "chart-users-"
)

// apply completes an installation, an upgrade or a rollback. It gives the servers the size of this revision, and Raft
// groups the files with the given stamps, as soon as a node has them. The users come first, so that a shard that is
// down does not keep a password valid.
func apply(p *pod, stamps []string) error {
	if len(p.servers) == 0 || p.shardSize < 1 {
		return cmdline.Usage(errors.New("apply needs --servers and --shard-size"))
	}
	r := &resizer{pod: p}
	err := p.insist("applying this revision", func() error {
		if err := p.applyStamp(stamps, usersStamp); err != nil {
			return err
		}
		if err := r.resize(); err != nil {
			return err
		}
		return p.applyStamp(stamps, settingsStamp)
	})
	if err == nil {
		p.log.Info("the servers have been given this revision")
	}
	return err
}

// applyStamp applies the file whose stamp has a prefix, unless that has been done. What belongs to another file stays
// as it is, so a new setting does not delete the users of ACL SETUSER.
func (p *pod) applyStamp(stamps []string, prefix string) error {
	i := slices.IndexFunc(stamps, func(stamp string) bool { return strings.HasPrefix(stamp, prefix) })
	if i < 0 {
		return nil
	}
	shards := p.shards()
	leader, _, err := p.findLeader(shards[0])
	if err != nil {
		return err
	}
	users, err := p.client.list(leader, "ACL", "USERS")
	if err != nil || slices.Contains(users, stamps[i]) {
		return err
	}
	// Users are cluster-wide, and so is the stamp. Each shard has its own settings, so while they get new ones, no
	// stamp is true.
	if prefix == settingsStamp && len(shards) > 1 {
		old := slices.DeleteFunc(users, func(user string) bool { return !strings.HasPrefix(user, prefix) })
		if _, err := p.client.call(leader, append([]string{"ACL", "DELUSER", stamps[i]}, old...)...); err != nil {
			return err
		}
		isSetting := func(item string) bool { return stampPrefix(item) == prefix && !strings.HasPrefix(item, "user:") }
		for _, shard := range shards[1:] {
			if err := p.applyItems(shard, stamps[i], isSetting); err != nil {
				return err
			}
		}
	}
	// The items include the stamp, so the node refuses the command if its file is replaced meanwhile.
	return p.applyItems(shards[0], stamps[i], func(item string) bool { return stampPrefix(item) == prefix })
}

// applyItems sends RAFT APPLY with the wanted items to a node of a group that has the file with a stamp.
func (p *pod) applyItems(group []string, stamp string, wanted func(item string) bool) error {
	var problems []error
	for _, addr := range slices.Backward(group) { // the order of a rollout
		differences, err := p.client.list(addr, "RAFT", "DIFF") // fails unless the node has caught up
		if !slices.Contains(differences, "add user:"+stamp) {
			problems = append(problems, cmp.Or(err, fmt.Errorf("%s does not have the new files", addr)))
			continue
		}
		var items []string
		for _, line := range differences {
			_, item, _ := strings.Cut(line, " ")
			item, _, _ = strings.Cut(item, " ")
			if wanted(item) {
				items = append(items, item)
			}
		}
		if items == nil { // without any, the command would apply all
			return nil
		}
		if slices.Contains(items, "maxmemory") {
			info, err := p.client.info(addr, "memory")
			if err = cmp.Or(err, p.checkCapacity([]fields{info}, 0)); err != nil {
				return err
			}
		}
		changes, err := p.client.list(addr, append([]string{"RAFT", "APPLY"}, items...)...)
		for _, change := range changes {
			p.log.Info(change, "server", addr)
		}
		return err
	}
	return errors.Join(problems...)
}

// stampPrefix returns the prefix of the stamp in the file to which an item of RAFT APPLY belongs.
func stampPrefix(item string) string {
	isAccess := item == "requirepass" || strings.HasPrefix(item, "user:") || strings.HasPrefix(item, "role:")
	if isAccess && !strings.HasPrefix(item, "user:"+settingsStamp) {
		return usersStamp
	}
	return settingsStamp
}
