package pod

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"vermilion/internal/tools/cmdline"
)

// A stamp is a disabled user whose name is one of these prefixes and a checksum. The chart puts one into the file with
// the settings, and one into the file with the users. RAFT DIFF thus shows which revision of each file a node has, and
// ACL USERS shows which revision the group has been given.
const (
	settingsStamp = "chart-settings-"
	usersStamp    = "chart-users-"
)

// apply gives a Raft group the files with the given stamps, as soon as a node has them.
func apply(p *pod, stamps []string) error {
	if len(p.servers) == 0 || len(stamps) == 0 {
		return cmdline.Usage(errors.New("apply needs --servers and the stamps of the files"))
	}
	status := &status{pod: p}
	var err error
	status.retry(context.Background(), func(waited time.Duration) error {
		if err = p.tryApply(stamps); waited >= p.timeout {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("giving the group its new users and settings: gave up after %v: %w", p.timeout, err)
	}
	p.log.Info("the group has been given the users and settings of this revision")
	return nil
}

func (p *pod) tryApply(stamps []string) error {
	leader, err := p.findLeader(p.servers)
	if err != nil {
		return err
	}
	users, err := p.client.list(leader, "ACL", "USERS")
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(stamps), func(stamp string) bool { return slices.Contains(users, stamp) })
	if len(missing) == 0 {
		return nil
	}
	var problems []error
	for _, addr := range slices.Backward(p.servers) { // the order of a rollout
		err := p.applyFrom(addr, missing)
		if err == nil {
			return nil
		}
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}

// applyFrom applies the files of a node that have the given stamps, which the group lacks. What belongs to another file
// stays as it is, so a new setting does not delete the users of ACL SETUSER.
func (p *pod) applyFrom(addr string, stamps []string) error {
	differences, err := p.client.list(addr, "RAFT", "DIFF") // fails unless the node has caught up
	if err != nil {
		return err
	}
	// The items include the stamps, so the node refuses the command if its files are replaced meanwhile.
	command := []string{"RAFT", "APPLY"}
	for _, stamp := range stamps {
		if !slices.Contains(differences, "add user:"+stamp) {
			return fmt.Errorf("%s does not have the new files", addr)
		}
		for _, line := range differences {
			_, item, _ := strings.Cut(line, " ")
			item, _, _ = strings.Cut(item, " ")
			if strings.HasPrefix(stamp, stampPrefix(item)) {
				command = append(command, item)
			}
		}
	}
	changes, err := p.client.list(addr, command...)
	for _, change := range changes {
		p.log.Info(change)
	}
	return err
}

// stampPrefix returns the prefix of the stamp in the file to which an item of RAFT APPLY belongs.
func stampPrefix(item string) string {
	isAccess := item == "requirepass" || strings.HasPrefix(item, "user:") || strings.HasPrefix(item, "role:")
	if isAccess && !strings.HasPrefix(item, "user:"+settingsStamp) {
		return usersStamp
	}
	return settingsStamp
}
