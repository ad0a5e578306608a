# shellcheck shell=bash
# Functions that take packages from another release of Debian, without installing them. They use the working directory.

fail() {
	echo "$1" >&2
	exit 1
}

# open_debian RELEASE fetches the package list of a release, and sets apt_options for it.
open_debian() {
	local archive apt=$PWD/apt
	archive=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null |
		sed -nE 's/^(URIs:|deb( \[[^]]*\])?) *(https?:[^ ]+).*/\3/p' | grep -v security | head -1 || true)
	[ -n "$archive" ] || fail "apt's sources name no archive"

	# Run apt with private lists, cache and status, as if nothing were installed.
	mkdir -p apt/{lists/partial,cache/archives/partial,packages}
	: >apt/status
	apt_options=(-o "Dir::Etc::sourcelist=$apt/sources" -o Dir::Etc::sourceparts=/dev/null -o "Dir::State::lists=$apt/lists"
		-o "Dir::Cache=$apt/cache" -o "Dir::State::status=$apt/status" -o APT::Sandbox::User=root
		-o Acquire::Languages=none -o Acquire::Retries=3)

	# The archive must be signed by a key of this system's keyring. Unverified packages are never used.
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $1 main" >apt/sources
	apt-get "${apt_options[@]}" --error-on=any update ||
		fail "cannot fetch and verify the package list of $1; if a key is missing, upgrade debian-archive-keyring"
}

# unpack_debian PACKAGE... unpacks packages of the open release into root/, and closes the release.
unpack_debian() {
	local package
	(cd apt/packages && apt-get "${apt_options[@]}" download "$@")
	for package in apt/packages/*.deb; do
		dpkg -x "$package" root
	done
	rm -rf apt
}
