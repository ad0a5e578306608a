// The types that the JSDoc comments in page/ share. This file is outside that folder so that it is not embedded.

type Context = import('./page/context.js').Context;

/** A section of the console; see "Adding a view" in doc.go. */
interface View {
	name: string;
	title: string;
	icon: string;
	/** The commands without which the view is not offered. */
	needs?: string[];
	/** Optional commands, to be tested with ctx.may. */
	uses?: string[];
	mount(el: HTMLElement, ctx: Context): void;
}

/** The editor for a data type. */
interface ValueEditor {
	/** The reply of TYPE. */
	type: string;
	/** The display name, if it differs from type. */
	title?: string;
	/** The command required to read a value. */
	read: string;
	/** Optional commands, offered if the user may run them. */
	uses: string[];
	create: {
		command: string;
		/** The fields for promptValues. */
		fields: Record<string, unknown>;
		/** Returns the arguments after the key. Without it, the fields are the arguments. */
		args?(answer): unknown[];
	};
	/** Renders a value and keeps it up to date. */
	mount(el: HTMLElement, ctx: Context, key: Key, draft: Draft): unknown;
}

/** The unsaved text of a string, and the value that it was made from. Both are absent if there is no such text. */
interface Draft {
	text?: Key;
	base?: Key;
}

/** The result of a command that may fail. It has either field. */
interface Outcome {
	reply?: any;
	error?: Error & { isUnavailable?: boolean; status?: number };
}

type Key = string | import('./page/api.js').Bytes;

/** The state that all views share. */
interface App {
	session: Session | null;
	db: number;
	/** By command name. */
	permissions: Record<string, boolean>;
	go(view: string, ...path: Key[]): void;
	/** Replaces the session with one that has the user's new password. */
	logInAgain(password: string): Promise<void>;
}

interface Session {
	user: string;
	server: string;
	db: number;
	/** Whether the session has neither a user name nor a password. */
	open: boolean;
	/** Whether read-only mode is on. */
	reading: boolean;
	/** Whether the console's configuration enforces read-only mode. */
	fixed: boolean;
	/** The name of the server's Raft group. */
	raft?: string;
	/** The name of the durable cluster of which that group is a shard. */
	durableCluster?: string;
	/** The name under which Sentinels monitor the server, and their addresses. */
	master?: string;
	sentinels?: string[];
}

interface RequestOptions {
	db?: number;
	node?: string;
	signal?: AbortSignal;
	consent?: { given?: boolean };
}

/** A column of a table. */
interface Column {
	/** The header; '' for a column of buttons. */
	title: string | HTMLElement;
	/** Returns text or an element. */
	cell(row): unknown;
	/** Whether to align right. */
	number?: boolean;
	/** Returns the sort key. With it, clicking the header sorts. */
	sortBy?(row): unknown;
	hidden?(): boolean;
}

/** The element that h creates for a tag with optional classes, such as 'input.wide'. */
type ElementFor<Tag extends string> = Tag extends `${infer Name}.${string}`
	? ElementFor<Name>
	: Tag extends keyof HTMLElementTagNameMap
		? HTMLElementTagNameMap[Tag]
		: HTMLElement;

/** TypeScript does not declare these yet, and only some browsers have them. */
interface JSON {
	parse(text: string, reviver: (name: string, value: any, token?: { source: string }) => any): any;
	rawJSON?(text: string): object;
	isRawJSON?(value: unknown): boolean;
}
