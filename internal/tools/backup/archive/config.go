package archive

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"vermilion/internal/tools/backup/repository"
)

// This file keeps a run of the program and its repository on the same configuration (repository.Config): the addresses
// of the source, the retention, and the recipients, which are the public keys that backups are encrypted for.
//
// The configuration is stored in the repository, so that a forgotten option changes nothing. For example:
//
//	first run    with --retain 30d       stores the source's address and the retention
//	second run   without that option     reads both, and still retains 30 days
//	third run    with another server     is refused, so that one repository never mixes two datasets
//
// Before a run uploads anything, it registers: it checks its source against the stored configuration, and stores the
// options that the user has given (Options.Configure). After that, it adopts changes whenever it lists the repository.
// The spool caches the configuration, so that recording can start while the repository is unreachable.

// cachedConfigFile is the name of the spool's copy of the configuration.
const cachedConfigFile = "config"

var errOtherDataset = errors.New("the repository holds another dataset")

// useCachedConfig starts the run with the spool's copy of the configuration, and reports whether it could. The copy
// must name this source, and already contain the run's options. New options have to reach the repository first: if the
// run ended before that, the next one would treat the recorded data by the old rules.
func (a *Archiver) useCachedConfig() bool {
	var cached repository.Config
	if !a.spool.load(cachedConfigFile, &cached) || !cached.Admits(a.addresses) {
		return false
	}
	withOptions := cached
	a.Configure(&withOptions)
	if !reflect.DeepEqual(withOptions, cached) {
		return false
	}
	return a.applyConfig(cached) == nil
}

// recipientsChanged reports whether the configuration in catalog would make the run encrypt for other recipients than
// it does now. It reports false if that configuration cannot be read.
func (a *Archiver) recipientsChanged(ctx context.Context, catalog *repository.Catalog) bool {
	config, err := catalog.Config(ctx)
	a.Configure(&config)
	return err == nil && config.KeyID() != a.config.Load().KeyID()
}

// register makes sure that the repository accepts the source and has the options of this run. Nothing is uploaded
// before it has succeeded, and further calls then do nothing.
func (a *Archiver) register(ctx context.Context) error {
	if a.isRegistered.Load() {
		return nil
	}
	catalog, err := a.loadCatalog(ctx)
	if err == nil {
		a.sequence.observeAll(ctx, catalog)
	}
	return err
}

// loadCatalog lists the repository, and calls syncConfig. It also ends the run if the repository holds another dataset,
// has lost its configuration, or has a format that keeps the run from registering. Only an operator can resolve that.
func (a *Archiver) loadCatalog(ctx context.Context) (*repository.Catalog, error) {
	a.configMu.Lock()
	defer a.configMu.Unlock()
	catalog, err := a.repo.Catalog(ctx)
	if err == nil {
		a.timelineIDs.noteAll(catalog)
		err = a.syncConfig(ctx, catalog)
	}
	_, isOtherFormat := errors.AsType[*repository.FormatError](err)
	cannotRegister := isOtherFormat && !a.isRegistered.Load()
	if cannotRegister || errors.Is(err, errOtherDataset) || errors.Is(err, repository.ErrNoConfig) {
		a.fail(err)
	}
	return catalog, err
}

// syncConfig makes the run use the repository's configuration, and caches it in the spool. It writes to the repository
// only if the run has not registered yet, or if the configuration is missing there.
func (a *Archiver) syncConfig(ctx context.Context, catalog *repository.Catalog) error {
	config, err := catalog.Config(ctx)
	isMissing := errors.Is(err, repository.ErrNoConfig)
	if isMissing {
		config, err = a.replaceMissingConfig(catalog, err)
	}
	if err != nil {
		return err
	}
	if !config.Admits(a.addresses) {
		if err := a.checkNewAddress(catalog, config); err != nil {
			return err
		}
		config.Sources = slices.Concat(config.Sources, a.addresses)
	}
	if !a.isRegistered.Load() || isMissing {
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
	if err := a.applyConfig(config); err != nil {
		return err
	}
	a.isRegistered.Store(true)
	return a.spool.save(cachedConfigFile, config)
}

// replaceMissingConfig returns a configuration for a repository that has no valid one: the cached copy if that is safe,
// or else the defaults if the repository is empty. Otherwise it returns cause, with advice for the operator.
func (a *Archiver) replaceMissingConfig(catalog *repository.Catalog, cause error) (repository.Config, error) {
	isEmpty := len(catalog.Objects) == 0
	var cached repository.Config
	if a.spool.load(cachedConfigFile, &cached) && a.canRestoreConfig(catalog, cached) {
		if !isEmpty {
			cached.Retention.Period = 0 // keep everything: the lost configuration may have had a longer retention
			a.Log.Warn(`the configuration was lost, so nothing is pruned without --retain; ` +
				`check the retention and the recipients with "redis-backup configure"`)
		}
		return cached, nil
	}
	if isEmpty {
		return repository.Config{Retention: repository.DefaultRetention}, nil
	}
	return repository.Config{},
		fmt.Errorf(`%w; set its source, retention and recipients with "redis-backup configure"`, cause)
}

// canRestoreConfig reports whether the cached copy may replace a missing or damaged configuration. An outdated copy is
// dangerous: it could bring back a recipient that an operator has removed since, or turn encryption off.
func (a *Archiver) canRestoreConfig(catalog *repository.Catalog, cached repository.Config) bool {
	if !cached.Admits(a.addresses) {
		return false
	}
	if catalog.HasConfig() {
		// The object exists but is damaged. Its name contains a hash of the original content, which the copy must have.
		return catalog.NamesConfig(cached)
	}
	// A registered run has kept the copy up to date, and an empty repository has no rules to protect.
	return a.isRegistered.Load() || len(catalog.Objects) == 0
}

// checkNewAddress decides whether a source whose address is not in config may write to the repository, and returns nil
// if so. It may if the repository is new, or if it is the master of a timeline that the repository already has: then it
// is the same server under another name. A replica or a promoted replica is refused, since it could be a copy for
// testing. So is an address from which an operator has moved the dataset away.
func (a *Archiver) checkNewAddress(catalog *repository.Catalog, config repository.Config) error {
	positions, err := Positions(a.Source)
	if !config.HasReplaced(a.addresses) {
		isRecorded := func(p repository.Position) bool { return catalog.Has(catalog.LatestTimeline(p.ID)) }
		isNew := config.Sources == nil && len(catalog.Objects) == 0
		hasAnswered := err == nil || positions != nil
		if slices.ContainsFunc(positions, isRecorded) || (isNew && hasAnswered) {
			return nil
		}
		if err != nil { // a master that has not answered may be the recorded one
			return err
		}
	}
	return fmt.Errorf(`%w: that of %s, not of %s. Choose another repository. If the dataset has moved, run `+
		`"redis-backup configure REPOSITORY --source SOURCE"`,
		errOtherDataset, strings.Join(config.Sources, ", "), a.addresses[0])
}

// applyConfig makes the run use config from now on. The run's options take precedence, so write access to the
// repository is not enough to replace recipients that were given on the command line.
func (a *Archiver) applyConfig(config repository.Config) error {
	a.Configure(&config)
	if err := errors.Join(a.bases.Configure(config), a.spool.Configure(config)); err != nil {
		return err
	}
	previous := a.config.Swap(&config)
	if previous != nil && previous.KeyID() != config.KeyID() {
		a.Log.Info("adopted the new recipients", "recipients", len(config.Recipients))
	}
	return nil
}
