// The client of the node API, which is JSON over HTTP. Its types come from the schemas. Fields that have their zero
// value are absent, and 64-bit integers are strings.
import type { DescMessage, MessageJsonType } from '@bufbuild/protobuf';
import type { ConsoleService } from '../schema/node/v1/console_pb';
import type { HistoryService } from '../schema/node/v1/history_pb';
import type { InspectService } from '../schema/node/v1/inspect_pb';
import type { AdminService, NodeService } from '../schema/node/v1/node_pb';
import type { ScaleService } from '../schema/node/v1/scale_pb';
import type { TuneService } from '../schema/node/v1/tune_pb';
import { address } from './page';

type MethodsOf<Name extends string, Service extends { method: object }> = {
	[M in keyof Service['method'] & string as `${Name}/${Capitalize<M>}`]: Service['method'][M];
};

type Methods = MethodsOf<'ConsoleService', typeof ConsoleService> &
	MethodsOf<'HistoryService', typeof HistoryService> &
	MethodsOf<'InspectService', typeof InspectService> &
	MethodsOf<'NodeService', typeof NodeService> &
	MethodsOf<'AdminService', typeof AdminService> &
	MethodsOf<'ScaleService', typeof ScaleService> &
	MethodsOf<'TuneService', typeof TuneService>;

type Json<Schema> = Schema extends DescMessage ? MessageJsonType<Schema> : never;

export type Method = keyof Methods;
export type Request<M extends Method> = Json<Methods[M]['input']>;
export type Response<M extends Method> = Json<Methods[M]['output']>;

/** A call that has failed. Its code is that of Connect, such as "not_found", or "" if the server has not answered. */
export class CallError extends Error {
	constructor(
		message: string,
		readonly code = '',
	) {
		super(message);
	}

	static from(error: unknown): CallError {
		return error instanceof CallError ? error : new CallError(String(error), 'internal');
	}
}

export interface CallOptions {
	signal?: AbortSignal;
	/** The submission of the job that the reader has seen. The server refuses an action on another one. */
	submission?: string;
}

/** Calls a method. It throws only a CallError. */
export async function call<M extends Method>(
	method: M,
	request: Request<M>,
	{ signal, submission }: CallOptions = {},
): Promise<Response<M>> {
	const headers = { 'Content-Type': 'application/json', ...(submission && { 'Flyball-Submission': submission }) };
	let response, text;
	try {
		const body = JSON.stringify(request);
		response = await fetch(address(`node.v1.${method}`), { method: 'POST', headers, body, signal });
		text = await response.text();
	} catch {
		throw new CallError('The server does not answer.');
	}

	const body = parse(text);
	if (response.ok && body) return body as Response<M>;
	const { message, code } = (body ?? {}) as { message?: string; code?: string };
	if (code) throw new CallError(message ?? code, code);
	// The guard answers in plain text, and a proxy with a page of its own.
	const isText = response.headers.get('Content-Type')?.startsWith('text/plain');
	throw new CallError(isText ? text.trim() : `The answer is not from Flyball: HTTP status ${response.status}.`);
}

function parse(text: string): unknown {
	try {
		return JSON.parse(text);
	} catch {
		return undefined;
	}
}
