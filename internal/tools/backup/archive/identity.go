package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

// configFile is the spool's copy of the repository's configuration. It lets a run start while that is unreachable.
const configFile = "config"

var errOtherDataset = errors.New("the repository holds another dataset")

// Addresses returns the names under which a repository knows a source. A local address means another server on each
// machine, so the machine's name is added to it.
func Addresses(source *remote.Server) (names []string) {
	for _, address := range source.Hosts {
		name := (&remote.Server{Hosts: []string{address}, Master: source.Master}).String()
		host, _, err := net.SplitHostPort(address)
		if isSocket := err != nil; isSocket || host == "" || host == "localhost" || net.ParseIP(host).IsLoopback() {
			machine, _ := os.Hostname()
			name += " on " + machine
		}
		names = append(names, name)
	}
	return names
}

// Positions returns the present position of each master of a deployment. A single server that is a replica has none.
// If one does not answer, it returns the others along with the error.
func Positions(server remote.Server) (positions []repository.Position, _ error) {
	endpoint := &topology.Endpoint{Server: server, Timeout: askTimeout}
	hosts, err := endpoint.Masters()
	if err != nil {
		return nil, err
	}
	for _, host := range hosts {
		c, askErr := endpoint.DialData(host)
		var master *status
		if askErr == nil {
			master, askErr = askStatus(c, host)
			c.Close()
		}
		if askErr == nil && master.isMaster() {
			positions = append(positions, repository.Position{ID: master.id, Offset: master.offset})
		}
		err = cmp.Or(err, askErr)
	}
	return positions, err
}

// resume adopts the spool's copy of the configuration, and reports whether there is one that fits this run. It does not
// if the options would change it, because nothing may be recorded under rules that the repository could forget.
func (a *Archiver) resume() bool {
	var saved repository.Config
	if !a.spool.load(configFile, &saved) || !saved.Admits(a.addresses) {
		return false
	}
	wanted := saved
	a.Configure(&wanted)
	return reflect.DeepEqual(wanted, saved) && a.use(saved) == nil
}

// hasOtherRecipients reports whether the configuration in catalog is known to change the recipients of the run.
func (a *Archiver) hasOtherRecipients(ctx context.Context, catalog *repository.Catalog) bool {
	config, err := catalog.Config(ctx)
	a.Configure(&config)
	return err == nil && config.KeyID() != a.config.Load().KeyID()
}

// join makes sure that the repository has admitted the source and has the options of this run. Nothing is uploaded
// before it has succeeded. A refusal ends the run.
func (a *Archiver) join(ctx context.Context) error {
	if a.hasJoined.Load() {
		return nil
	}
	catalog, err := a.list(ctx)
	if err == nil {
		a.sequence.observeAll(ctx, catalog)
	}
	return err
}

// list returns the catalog, and adopts its configuration.
func (a *Archiver) list(ctx context.Context) (*repository.Catalog, error) {
	a.configMu.Lock()
	defer a.configMu.Unlock()
	catalog, err := a.repo.Catalog(ctx)
	if err == nil {
		a.incarnations.noteAll(catalog)
		err = a.syncConfig(ctx, catalog)
	}
	if errors.Is(err, errOtherDataset) || errors.Is(err, repository.ErrNoConfig) {
		a.fail(err)
	}
	return catalog, err
}

// syncConfig adopts the configuration of the repository. The first time, it stores the options of the run in it.
func (a *Archiver) syncConfig(ctx context.Context, catalog *repository.Catalog) error {
	config, err := catalog.Config(ctx)
	isLost := errors.Is(err, repository.ErrNoConfig)
	switch {
	case isLost && a.spool.load(configFile, &config) && a.mayReinstate(catalog, config):
		if len(catalog.Objects) > 0 { // the copy may have a shorter retention than the lost configuration
			config.Retention.Period = 0
			a.Log.Warn(`the configuration was lost, so nothing is pruned without --retain; ` +
				`check the retention and the recipients with "redis-backup configure"`)
		}
	case isLost && len(catalog.Objects) == 0:
		config = repository.Config{Retention: repository.DefaultRetention}
	case isLost:
		return fmt.Errorf(`%w; set its source, retention and recipients with "redis-backup configure"`, err)
	case err != nil:
		return err
	}
	if !config.Admits(a.addresses) {
		if err := a.checkDataset(catalog, config); err != nil {
			return err
		}
		config.Sources = slices.Concat(config.Sources, a.addresses)
	}
	if !a.hasJoined.Load() || isLost {
		a.Configure(&config)
		changed, err := catalog.PutConfig(ctx, config)
		if err != nil {
			return err
		}
		if changed {
			a.Log.Info("stored the configuration", "retain", config.Retention.Period.String(),
				"recipients", len(config.Recipients))
		}
	}
	if err := a.use(config); err != nil {
		return err
	}
	a.hasJoined.Store(true)
	return a.spool.save(configFile, config)
}

// mayReinstate reports whether the spool's copy may replace a lost configuration. The copy of an earlier run could
// bring back a recipient that an operator has removed since, or end the encryption.
func (a *Archiver) mayReinstate(catalog *repository.Catalog, saved repository.Config) bool {
	if !saved.Admits(a.addresses) {
		return false
	}
	if catalog.HasConfig() { // it is damaged, but its name tells what it said
		return catalog.NamesConfig(saved)
	}
	return a.hasJoined.Load() || len(catalog.Objects) == 0
}

// checkDataset returns nil if a source at an unknown address may write to the repository: either that has no source
// yet, or this one is the master of one of its timelines. A replica or a descendant could be a copy for testing.
func (a *Archiver) checkDataset(catalog *repository.Catalog, config repository.Config) error {
	positions, err := Positions(a.Source)
	isRecorded := func(p repository.Position) bool { return catalog.Has(catalog.Incarnation(p.ID)) }
	switch {
	case config.HasReplaced(a.addresses):
	case slices.ContainsFunc(positions, isRecorded):
		return nil
	case config.Sources == nil && len(catalog.Objects) == 0 && (err == nil || positions != nil):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf(`%w: that of %s, not of %s. Choose another repository. If the dataset has moved, run `+
		`"redis-backup configure REPOSITORY --source SOURCE"`,
		errOtherDataset, strings.Join(config.Sources, ", "), a.addresses[0])
}

// use makes config the configuration of the run. The options keep applying, so a forged configuration cannot replace
// the recipients that they name.
func (a *Archiver) use(config repository.Config) error {
	a.Configure(&config)
	if err := errors.Join(a.bases.Configure(config), a.spool.Configure(config)); err != nil {
		return err
	}
	if previous := a.config.Swap(&config); previous != nil && previous.KeyID() != config.KeyID() {
		a.Log.Info("adopted the new recipients", "recipients", len(config.Recipients))
	}
	return nil
}

// recordEnds records which timelines the dataset of a new base has come from, as far as the server can tell.
func (s *shard) recordEnds(ctx context.Context, base repository.Base, ancestors []repository.Position) error {
	for _, ancestor := range ancestors {
		if ancestor.ID == base.Position.ID || !s.mayInherit(ancestor.ID) {
			continue
		}
		end := repository.End{Shard: s.name, Position: ancestor, Next: base.Position.ID, Time: base.Time}
		o, err := s.spool.PutEnd(ctx, end)
		if err != nil {
			return fmt.Errorf("write to the spool: %w", err)
		}
		s.spool.add(o, nil)
	}
	return nil
}

// mayInherit reports whether the shard can be the successor of a timeline. A replica that CLUSTER RESET has emptied
// for use in a new shard still names the timeline of its former master.
func (s *shard) mayInherit(id string) bool {
	if s.name == repository.Single || id == s.tip.ID {
		return true
	}
	own := s.master.Load().claim.Slots.Set()
	return own.Len() > 0 && !slices.ContainsFunc(s.allShards(), func(other *shard) bool {
		master := other.master.Load()
		if master == nil || master.id != id {
			return false
		}
		slots := master.claim.Slots.Set()
		return !slots.Overlaps(&own)
	})
}
