// Discovery of the nodes of a Raft group, from their RAFT STATUS and INFO, and the group's health checks.

import { objectOf } from '../../api.js';
import { numbered, parseInfo } from '../../info.js';
import { micros, plural } from '../../ui.js';
import { isStandbySiteBehind } from '../health.js';
import { address, Group, Server, withLag } from './group.js';
import { serverProblems } from './problems.js';

const maxNormalLag = 1000; // log entries
const slowCommitNotice = 60; // seconds for which a slow commit is listed as a problem

// hasConnected reports whether a node has ever connected to the group at a member's address. The console refuses to
// contact other addresses.
const hasConnected = ({ role, reachable }) => role !== 'vacant' || reachable;

// RaftNode is a member of the group at the last refresh.
//
//	member   its entry in the RAFT STATUS of the leader, or of another node if there is no leader
//	status   its own RAFT STATUS; null if it did not respond to the console
class RaftNode extends Server {
	constructor(member, answer, leader) {
		super(member.address, answer);
		this.member = member;
		this.status = answer.status ?? null;
		this.masterHost = member.address === leader ? '' : leader;
	}

	get isVoter() {
		return this.member.role === 'leader' || this.member.role === 'voter';
	}

	get isStandby() {
		return this.member.standby === 1;
	}

	// roundTripTo returns the statistics of this node's round trips to another one, if there are any.
	roundTripTo(host) {
		return numbered(this.info ?? {}, 'raft_round_trip_usec').find(([, { peer }]) => peer === host)?.[1];
	}

	get role() {
		const { role, reachable } = this.member;
		if (role === 'voter' && reachable) {
			return this.status?.role === 'candidate' ? 'candidate' : 'follower';
		}
		return role !== 'vacant' ? role : this.isStandby ? 'new standby' : 'new node';
	}

	get condition() {
		const { role, reachable, lag } = this.member;
		if (this.status?.role === 'removed') {
			return 'removed';
		}
		if (role === 'vacant') {
			return reachable ? 'joining' : 'not connected';
		}
		if (!reachable) {
			return this.status ? 'cut off' : 'not responding';
		}
		if (this.status?.leader === '') {
			return 'no leader';
		}
		// Many entries can be on their way to another site, so a standby judges its lag by the time.
		const isBehind = this.isStandby && this.status ? !this.status.ready : lag > maxNormalLag;
		return role === 'learner' || isBehind ? 'catching up' : 'online';
	}

	get health() {
		if (this.condition === 'online') {
			return 'good';
		}
		return this.member.reachable || this.member.role === 'vacant' ? 'warn' : 'bad';
	}
}

// tolerance returns how many more voters may fail. It is negative if no majority is reachable.
export function tolerance(voters) {
	const majority = Math.floor(voters.length / 2) + 1;
	return voters.filter(({ member }) => member.reachable).length - majority;
}

// RaftGroup is the set of nodes. Its servers also include the ordinary replicas of those nodes.
export class RaftGroup extends Group {
	nodes = [];
	status = null; // RAFT STATUS of the leader, or of another node if the console cannot reach a leader

	// refresh queries the servers and returns those that the console may connect to.
	async refresh() {
		const [first] = await this.query(['']);
		if (!first.status) {
			throw first.error;
		}
		const { id, leader, members } = first.status;
		const others = members.filter((m) => m.id !== id && hasConnected(m)).map((m) => m.address);
		const answers = [first, ...(await this.query(others))];
		const nodes = members.map((member) => {
			// A node that has lost its disk returns with a new ID, so for a while its address has two members.
			const isOwn = ({ status }) => (member.id ? status?.id === member.id : status?.address === member.address);
			const { error } = answers[others.indexOf(member.address) + 1];
			return new RaftNode(member, answers.find(isOwn) ?? { error }, leader);
		});
		nodes.sort((a, b) => Number(a.isStandby) - Number(b.isStandby));
		this.servers = withLag([...nodes, ...(await this.findReplicas(nodes))]);
		this.nodes = nodes;
		this.status = first.status;
		this.info = first.info;
		return this.servers.filter(({ member }) => !member || hasConnected(member));
	}

	// query returns {info, status, error} for each host. status is null for a server outside the group.
	async query(hosts) {
		const commands = [['INFO'], ['RAFT', 'STATUS'], ['INFO', 'latencystats']];
		const answers = hosts.length > 0 ? await this.ctx.runEach(commands, hosts) : [];
		return answers.map(([text, status, latencies]) => ({
			error: text.error ?? status.error,
			info: text.error ? null : parseInfo(text.reply + (latencies.reply ?? '')),
			status: text.error || status.error ? null : parseStatus(status.reply),
		}));
	}

	async findReplicas(nodes) {
		const links = nodes.flatMap(({ host, info }) =>
			numbered(info ?? {}, 'slave').map(([, { ip, port }]) => ({ host: address(ip, port), masterHost: host })),
		);
		const answers = await this.query(links.map(({ host }) => host));
		return links.map((link, i) => Object.assign(new Server(link.host, answers[i]), link));
	}

	get voters() {
		return this.nodes.filter(({ isVoter }) => isVoter);
	}

	get standbys() {
		return this.nodes.filter(({ isStandby }) => isStandby);
	}

	get leaderNode() {
		return this.nodes.find(({ member }) => member.role === 'leader');
	}

	// isLed reports whether the console reaches a leader, which alone accepts changes.
	get isLed() {
		return this.status.role === 'leader';
	}

	// problems returns [{bad, text, advice}].
	problems() {
		const { leader, problem } = this.status;
		const found = [];
		if (!leader) {
			found.push({
				bad: true,
				text: 'The group has no leader, so it serves neither reads nor writes.',
				advice: this.electionAdvice(),
			});
		} else if (!this.isLed) {
			found.push({
				bad: true,
				text: `The console cannot reach or log in to the leader ${leader}.`,
				advice: 'Check the network, and that the node has caught up, so that it knows your user.',
			});
		}
		if (problem) {
			found.push({
				bad: !leader,
				text: problem[0].toUpperCase() + problem.slice(1) + '.',
				advice: leader ? this.toleranceAdvice() : '',
			});
		}
		if (isStandbySiteBehind(this.leaderNode?.info)) {
			found.push({
				text: 'No standby has the recent writes.',
				advice: 'They would be lost with the voters. Check the standbys, and the link between the sites.',
			});
		}
		for (const { name, status } of this.nodes) {
			if (status?.problem && status.problem !== problem) {
				found.push({ text: `${name} reports:`, advice: status.problem + '.' });
			}
		}
		for (const { name, member } of this.nodes.filter(({ condition }) => condition === 'catching up')) {
			found.push({
				text: `${name} is catching up.`,
				advice:
					member.role === 'learner'
						? 'It becomes a voter when it has the data.'
						: 'If this lasts, check its disk and the network.',
			});
		}
		const replicas = this.servers.filter(({ member }) => !member);
		return [...found, ...this.slowCommits(), ...replicas.flatMap((replica) => serverProblems(this, replica))];
	}

	slowCommits() {
		const info = this.leaderNode?.info;
		const isRecent = info?.raft_last_slow_commit_time > info?.server_time_usec / 1e6 - slowCommitNotice;
		if (!isRecent) {
			return [];
		}
		return [
			{
				text: `Writes have recently waited ${micros(info.raft_last_slow_commit_ms * 1000)} for their commit.`,
				advice: 'Compare the fsync times and the round trips of the nodes.',
			},
		];
	}

	electionAdvice() {
		if (this.voters.length === 0) {
			return 'Start all nodes that raft-nodes lists.';
		}
		const needed = -tolerance(this.voters);
		return needed > 0
			? `Restart or reconnect at least ${plural(needed, 'voter')}. If a majority is lost for good, see RAFT RECOVER.`
			: 'An election is in progress.';
	}

	toleranceAdvice() {
		const lacksVoter = this.nodes.some(({ isStandby, member }) => !isStandby && !member.reachable);
		const risk = !lacksVoter || tolerance(this.voters) > 0 ? '' : 'One more failure stops the group. ';
		const isComplete = this.nodes.every(({ member }) => member.reachable);
		return isComplete ? '' : risk + 'Start the missing nodes, or remove them.';
	}
}

function parseStatus(reply) {
	const status = objectOf(reply);
	status.members = status.members.map(objectOf);
	return status;
}
