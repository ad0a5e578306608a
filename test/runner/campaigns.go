package main

import (
	"slices"
	"strconv"

	"vermilion/internal/testutil/campaign"
)

// campaigns holds the settings for the randomized tests: their size and their first seed. See package campaign.
type campaigns struct {
	scale float64
	seed  uint64
}

// scaled returns c with its scale multiplied by factor.
func (c campaigns) scaled(factor float64) campaigns { return campaigns{c.scale * factor, c.seed} }

// settings returns the environment variables that pass c to the tests.
func (c campaigns) settings() []string {
	return []string{
		campaign.ScaleVariable + "=" + strconv.FormatFloat(c.scale, 'g', 4, 64),
		campaign.SeedVariable + "=" + strconv.FormatUint(c.seed, 10),
	}
}

// env returns the variables from settings, plus the equivalent variables for rapid, the property testing library.
func (c campaigns) env() []string {
	const fullChecks = 500
	return append(c.settings(),
		"RAPID_CHECKS="+strconv.Itoa(max(1, int(fullChecks*c.scale))),
		"RAPID_SEED="+strconv.FormatUint(c.seed+1, 10), // 0 would mean a random seed
	)
}

// tests returns a run of the packages, compiled with the given build flags.
func (c campaigns) tests(build []string, packages packageSet) testRun {
	return testRun{build: build, env: slices.Concat(buildEnv(build), c.env()), packages: packages}
}

// suites returns a run of packages whose black-box tests start the given server.
func (c campaigns) suites(s *server, packages packageSet) testRun {
	r := c.tests(s.suiteFlags, packages)
	r.server = s
	return r
}
