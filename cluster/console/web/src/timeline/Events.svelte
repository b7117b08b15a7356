<!-- @component What has happened to the job in a period. A brief list has only the latest changes. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { call } from '../lib/api';
	import { capital, moment } from '../lib/format';
	import { poll } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { ListEventsResponseJson } from '../schema/node/v1/history_pb';
	import { circumstances, fold, kindOf, majorKinds, summaryOf } from './events';

	interface Props {
		job: Job;
		/** Its beginning may move all the time. */
		period: { from?: string; to?: string };
		brief?: boolean;
	}
	const { job, period, brief = false }: Props = $props();

	let pages = $state(1);
	const list = poll(
		() => ({ to: period.to, pages }),
		async ({ to, pages }, signal) => {
			const request = {
				name: job.name,
				from: period.from,
				to,
				kinds: brief ? majorKinds : [],
				limit: brief ? 50 : 200,
			};
			let all: ListEventsResponseJson = {};
			do {
				const page = await call('HistoryService/ListEvents', { ...request, cursor: all.next }, { signal });
				all = { ...page, events: [...(all.events ?? []), ...(page.events ?? [])] };
			} while (all.next && --pages > 0);
			return all;
		},
		{ every: 2000, keep: true },
	);
	const folds = $derived(fold(list.data?.events ?? []).slice(0, brief ? 4 : undefined));
</script>

<Card title={brief ? 'Latest events' : 'Events'}>
	{#snippet tools()}{#if brief}<a href={view.to('timeline')}>All events</a>{/if}{/snippet}
	<Problem of={list} warnings={list.data?.warnings} />
	<Scroll label="List of events" height="420px">
		<ol>
			{#each folds as { id, latest, earliest, count } (id)}
				{const kind = $derived(kindOf(latest))}
				<li data-testid="event">
					<span class="dim time">{moment(latest.time)}</span>
					<span class="kind"><span class="pill {kind.tone}">{kind.word}</span></span>
					<div>
						{capital(summaryOf({ id, latest, earliest, count }))}
						{#if count > 1}<strong>{count} times since {moment(earliest.time)}</strong>{/if}
						<span class="dim">{circumstances(latest)}</span>
						{#if latest.detail}<pre class={['dim', { cut: brief }]}>{latest.detail}</pre>{/if}
					</div>
				</li>
			{/each}
		</ol>
		{#if list.data && folds.length === 0}<p class="empty">Nothing has happened in this period.</p>{/if}
		{#if !brief && list.data?.next}<p class="padded"><button onclick={() => pages++}>Earlier events</button></p>{/if}
	</Scroll>
</Card>

<style>
	li {
		display: flex;
		flex-wrap: wrap;
		align-items: baseline;
		gap: 2px 10px;
		padding: 6px 16px;
		border-top: 1px solid var(--line);
	}

	.time {
		white-space: nowrap;
	}

	.kind {
		width: 80px;
	}

	div {
		flex: 1 1 16em;
		min-width: 0;
	}

	strong {
		font-weight: 550;
	}
</style>
