#!/bin/sh
# The entry point of Vermilion's image. It accepts the commands and the variables of the images of Redis, Redis Stack
# and Valkey; see docs/getting-started/docker.md. Every path ends in exec, so that the command gets the container's
# signals.
set -eu

case ${1-} in
'' | -* | *.conf) set -- redis-server "$@" ;;
esac

# Data files and rewritten configuration files are private, unless the container has been given another umask.
[ "$(umask)" != 0022 ] || umask 0077

# Any other command keeps its user. A script for "sh -c" may need root, for example to read a secret.
case ${1##*/} in
redis-server | redis-sentinel | valkey-server | valkey-sentinel) ;;
*) exec "$@" ;;
esac

# Split the variables into words, but leave a word such as "*" as it is.
set -f

# REDIS_ARGS is not for a Sentinel, which may share the server's environment.
case "${1##*/} $* " in
redis-sentinel* | valkey-sentinel* | *' --sentinel '*) REDIS_ARGS= ;;
esac
# A password becomes REDIS_PASSWORD, which the server reads unless its configuration has a password of its own.
pending=
for word in ${REDIS_ARGS-}; do
	if [ -n "$pending" ]; then
		if [ "${REDIS_PASSWORD:-$word}" != "$word" ]; then
			echo "${0##*/}: REDIS_PASSWORD and --requirepass in REDIS_ARGS differ; remove one of them" >&2
			exit 1
		fi
		export REDIS_PASSWORD="$word"
		pending=
	elif [ "$word" = --requirepass ]; then
		pending=$word
	else
		set -- "$@" "$word"
	fi
done
if [ -n "$pending" ]; then
	echo "${0##*/}: --requirepass in REDIS_ARGS has no value" >&2
	exit 1
fi

# shellcheck disable=SC2086
set -- "$@" ${VALKEY_EXTRA_FLAGS-}

# As in the images of Redis 7 and Valkey, only the server's bare name changes the user. Sentinel stays root however it
# is started, because it rewrites its configuration file, which usually belongs to a user of the host.
case "$* " in
*' --sentinel '*) exec "$@" ;;
'redis-server '* | 'valkey-server '*) ;;
*) exec "$@" ;;
esac
if [ "$(id -u)" != 0 ] || [ -n "${SKIP_DROP_PRIVS-}" ]; then
	exec "$@"
fi
# The shell is named because a mounted /etc/passwd may give the user none. If su fails, it prints the reason.
if ! su -s /bin/sh redis -c true; then
	echo "${0##*/}: running as root; changing the user needs the user redis and the capabilities SETUID and SETGID" >&2
	exec "$@"
fi

# The working directory is the server's default dir. The system's own directories keep their owner.
case $(pwd -P) in
/ | /dev | /etc | /proc | /run | /sys | /tmp | /usr | /usr/bin | /usr/local | /usr/local/bin | /var) SKIP_FIX_PERMS=1 ;;
esac
# Symbolic links are not followed, so nothing outside the directory changes. A failure is not fatal, because the files
# may be writable anyway, and the server reports it if they are not.
if [ -z "${SKIP_FIX_PERMS-}" ] && ! find . ! -user redis -exec chown -h redis {} +; then
	echo "${0##*/}: could not give all of $PWD to the user redis" >&2
fi
# BusyBox's su does not fork.
# shellcheck disable=SC2016 # the inner shell expands the arguments
exec su -s /bin/sh redis -c 'exec "$0" "$@"' -- "$@"
