import { untrack } from 'svelte';
import { call, CallError, type Method, type Request, type Response } from './api';

/** A request that takes longer, in milliseconds, is given up and made again. */
const patience = 20_000;
/** A failed request is repeated after this time at the latest. */
const retry = 2000;

export interface PollOptions<T> {
	/** Milliseconds between two requests; a second by default, and Infinity for a single one. */
	every?: number | ((data: T) => number);
	/** Keep the data of the previous arguments until new data arrives. */
	keep?: boolean;
}

/** Loads data. It gets its previous result for the same arguments, so that it can continue from a cursor. */
export type Load<A, T> = (args: A, signal: AbortSignal, previous: T | undefined) => Promise<T>;

/** The latest result of a request that is repeated. */
export class Poll<T> {
	/** It stays when later requests fail. */
	data = $state.raw<T>();
	/** Why the latest request has failed. */
	error = $state.raw<CallError>();
	/** When data arrived, by the browser's clock. */
	received = $state(0);
	/** Whether it has arguments. */
	isActive = $state(false);

	/** Whether the first answer is still to come. */
	get isLoading(): boolean {
		return this.isActive && this.data === undefined && this.error === undefined;
	}
}

/**
 * Repeats load while the calling component exists and the page is visible. It begins again when the arguments change,
 * and rests while they are undefined. Requests of one poll never overlap.
 */
export function poll<A, T>(args: () => A | undefined, load: Load<A, T>, options: PollOptions<T> = {}): Poll<T> {
	const result = new Poll<T>();
	const key = $derived(JSON.stringify(args()) as string | undefined);
	$effect.pre(() => {
		[result.error, result.isActive] = [undefined, key !== undefined];
		if (!options.keep || key === undefined) result.data = undefined;
		if (key === undefined) return;
		const stop = new AbortController();
		untrack(() => void repeat(result, load.bind(null, args() as A), options, stop.signal));
		return () => stop.abort();
	});
	return result;
}

/** Polls one method. */
export function watch<M extends Method>(
	method: M,
	request: () => Request<M> | undefined,
	options?: PollOptions<Response<M>>,
): Poll<Response<M>> {
	return poll(request, (q, signal) => call(method, q, { signal }), options);
}

async function repeat<T>(
	result: Poll<T>,
	load: (signal: AbortSignal, previous: T | undefined) => Promise<T>,
	{ every = 1000 }: PollOptions<T>,
	stop: AbortSignal,
) {
	let previous: T | undefined;
	while (!stop.aborted) {
		let period = retry;
		try {
			previous = await load(AbortSignal.any([stop, AbortSignal.timeout(patience)]), previous);
			if (stop.aborted) return;
			[result.data, result.error, result.received] = [previous, undefined, Date.now()];
			period = typeof every === 'number' ? every : every(previous);
		} catch (error) {
			if (stop.aborted) return;
			result.error = CallError.from(error);
		}
		if (period === Infinity) return;
		await nextTurn(period);
	}
}

/** Waits for a multiple of the period, so that all parts of a screen ask together and show one moment. */
async function nextTurn(period: number) {
	const early = 50; // a timer may fire just before its multiple
	await new Promise((resolve) => setTimeout(resolve, period - ((Date.now() + early) % period) + early));
	if (document.hidden) await new Promise((resolve) => addEventListener('visibilitychange', resolve, { once: true }));
}
