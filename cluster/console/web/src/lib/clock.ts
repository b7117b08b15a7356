import { createSubscriber } from 'svelte/reactivity';

const subscribe = createSubscriber((update) => {
	const timer = setInterval(update, 1000);
	return () => clearInterval(timer);
});

/** Returns the browser's time in milliseconds. Whatever depends on it is computed again each second. */
export function now(): number {
	subscribe();
	return Date.now();
}
