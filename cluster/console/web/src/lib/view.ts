// The view is in the fragment of the URL, such as #state?step=count&key=a, so keys reach no log of a proxy.
import { on } from 'svelte/events';
import { createSubscriber } from 'svelte/reactivity';

export const tabs = ['overview', 'timeline', 'records', 'state', 'checkpoints'] as const;
export type Tab = (typeof tabs)[number];

type Name = 'step' | 'key' | 'text' | 'show' | 'at' | 'from' | 'to' | 'last' | 'order' | 'id' | 'zone';
/** Values of parameters; undefined removes one. */
export type Parameters = Partial<Record<Name, string | undefined>>;

const subscribe = createSubscriber((update) => on(window, 'hashchange', update));

function current(): { tab: Tab; query: URLSearchParams } {
	subscribe();
	const [name, ...query] = location.hash.slice(1).split('?');
	return { tab: tabs.find((tab) => tab === name) ?? 'overview', query: new URLSearchParams(query.join('?')) };
}

function fragment(tab: Tab, query: URLSearchParams, changes: Parameters): string {
	for (const [name, value] of Object.entries(changes)) {
		if (value === undefined) query.delete(name);
		else query.set(name, value);
	}
	return query.size > 0 ? `#${tab}?${query.toString()}` : `#${tab}`;
}

export const view = {
	get tab(): Tab {
		return current().tab;
	},

	get(name: Name): string | undefined {
		return current().query.get(name) ?? undefined;
	},

	/** Returns a parameter that is a time, or undefined if it is none. */
	time(name: Name): string | undefined {
		const time = new Date(view.get(name) ?? NaN);
		return isNaN(time.getTime()) ? undefined : time.toISOString();
	},

	/** Returns a link to this view with some changes. */
	with(changes: Parameters): string {
		const { tab, query } = current();
		return fragment(tab, query, changes);
	},

	/** Returns a link to a tab. Only the time zone carries over. */
	to(tab: Tab, parameters: Parameters = {}): string {
		return fragment(tab, new URLSearchParams(), { ...parameters, zone: view.get('zone') });
	},

	/** Follows a link. */
	go(link: string) {
		location.hash = link;
	},
};
