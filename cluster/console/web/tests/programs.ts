import { expect } from '@playwright/test';
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

/** The example shop, or a program in test/system/console. */
export type Program = 'shop' | 'service' | 'odd';

/** The password of the service's login. */
export const password = 'of the service';

function pathOf(program: Program): string {
	const path = process.env[program.toUpperCase()];
	if (!path) throw new Error('run the tests with: go test -tags system ./test/system/console');
	return path;
}

/** A process that serves the console. */
export class Server {
	output = '';
	/** Its host and port. */
	address = '';
	readonly ended: Promise<unknown>;

	constructor(private readonly child: ChildProcess) {
		for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (this.output += String(text)));
		this.ended = once(child, 'close');
	}

	get url(): string {
		return `http://${this.address}/`;
	}

	async kill(signal: NodeJS.Signals = 'SIGKILL') {
		this.child.kill(signal);
		await this.ended;
	}
}

/** Runs programs in a directory of their own, on loopback, until the end of a test. */
export class Programs {
	readonly dir = mkdtempSync(join(tmpdir(), 'flyball-console-'));
	readonly servers: Server[] = [];

	/** Starts a program, and waits until it has printed its address. */
	async start(program: Program, ...args: string[]): Promise<Server> {
		const env = { ...process.env, ADMIN_PASSWORD: password };
		const server = new Server(spawn(pathOf(program), args, { cwd: this.dir, env }));
		this.servers.push(server);
		const address = /http:\/\/(127\.0\.0\.1:[1-9]\d*)\//;
		await expect.poll(() => server.output, { intervals: [50] }).toMatch(address);
		server.address = address.exec(server.output)?.[1] ?? '';
		return server;
	}

	/** Runs a flow alone, with a state directory and a checkpoint each second. */
	run(program: Program, ...flags: string[]): Promise<Server> {
		return this.start(program, '-http', '127.0.0.1:0', '-state', 'state', '-interval', '1s', ...flags);
	}

	/** Starts the nodes of a cluster, and waits until it is ready. */
	async cluster(program: Program, names: string[], ...flags: string[]): Promise<Map<string, Server>> {
		const nodes = new Map<string, Server>();
		for (const name of names) {
			const [first] = nodes.values();
			const joining = names.length > 1 ? ['-server', '-bootstrap-expect', `${names.length}`] : [];
			if (first) joining.push('-join', first.address);
			const own = ['-name', name, '-listen', '127.0.0.1:0', '-data', `data-${name}`];
			nodes.set(name, await this.start(program, 'node', ...own, ...joining, ...flags));
		}
		for (const { url } of nodes.values()) await expect.poll(async () => (await fetch(`${url}readyz`)).ok).toBe(true);
		return nodes;
	}

	/** Runs a command to its end, and returns its output. */
	async command(program: Program, ...args: string[]): Promise<string> {
		return (await promisify(execFile)(pathOf(program), args, { cwd: this.dir })).stdout;
	}

	/** Runs a line of the console in a shell, as its reader would. */
	async shell(line: string): Promise<string> {
		const PATH = [dirname(pathOf('shop')), dirname(pathOf('odd')), process.env.PATH].join(':');
		return (await promisify(execFile)('sh', ['-c', line], { cwd: this.dir, env: { ...process.env, PATH } })).stdout;
	}

	/** Names the part of shop that misbehaves; "" for none. */
	trouble(part: string) {
		writeFileSync(join(this.dir, 'trouble'), part);
	}

	async close() {
		await Promise.all(this.servers.map((server) => server.kill()));
		rmSync(this.dir, { recursive: true, force: true });
	}
}
