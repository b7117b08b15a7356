<!-- @component The entries of one table for a key: a value, windows, timers, or the elements of a list or map. -->
<script lang="ts">
	import { clock, count, date, moment, num } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import Json from '../parts/Json.svelte';
	import Pager from '../parts/Pager.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { GetStateRequestJson, StateEntryJson, StateTableJson } from '../schema/node/v1/inspect_pb';

	/** First is the first page, which comes with those of all other tables. */
	const { request, first }: { request: GetStateRequestJson; first: StateTableJson } = $props();

	let offset = $state(0);
	const later = watch(
		'InspectService/GetState',
		() => (offset > 0 ? { ...request, table: first.name, offset: String(offset) } : undefined),
		{ keep: true },
	);
	const table = $derived(later.data?.tables?.find(({ name }) => name === first.name) ?? first);
	const entries = $derived(table.entries ?? []);

	function window({ windowStart: start, windowEnd: end }: StateEntryJson): string | undefined {
		return (start ?? end) && `${moment(start)} to ${date(start) === date(end) ? clock(end) : moment(end)}`;
	}

	const columns = $derived(
		[
			{ title: 'Entry', text: (e: StateEntryJson) => e.label },
			{ title: 'Window', text: window },
			{
				title: entries.some((e) => e.json) ? 'Time' : 'Fires at',
				text: (e: StateEntryJson) => e.time && moment(e.time),
			},
			{ title: 'Expires', text: (e: StateEntryJson) => e.expires && moment(e.expires) },
		].filter(({ text }) => entries.some(text)),
	);
	const hasValues = $derived(entries.some((e) => e.json));
</script>

<section data-testid="table">
	<h3>
		{table.name}
		<span class="dim">{table.total ? count(table.total, 'entry', 'entries') : 'nothing for this key'}</span>
	</h3>
	<Problem of={later} />
	{#if entries.length > 0}
		<Scroll label="Entries of {table.name}">
			<table>
				<thead class={{ unseen: columns.length === 0 }}>
					<tr>
						{#each columns as { title } (title)}<th class="narrow">{title}</th>{/each}
						{#if hasValues}<th>Value</th>{/if}
					</tr>
				</thead>
				<tbody>
					{#each entries as entry, i (i)}
						<tr>
							{#each columns as { title, text } (title)}<td class="cut label" title={text(entry)}>
									{text(entry)}
								</td>{/each}
							{#if hasValues}
								<td class="value">
									<Json json={entry.json} indented={entries.length === 1 && num(entry.json?.length) > 80} />
									{#if entry.cut}<span class="pill quiet">shortened</span>{/if}
								</td>
							{/if}
						</tr>
					{/each}
				</tbody>
			</table>
		</Scroll>
	{/if}
	<Pager bind:offset size={num(request.limit)} total={num(table.total)} />
</section>

<style>
	section {
		border-top: 1px solid var(--line);
	}

	h3 {
		padding: 8px 16px;
		background: var(--inset);
	}

	h3 span {
		margin-left: 6px;
		font-weight: 400;
	}

	.narrow {
		width: 1%;
	}

	.label {
		max-width: 24em;
		padding-right: 24px;
	}

	.value {
		min-width: 16em;
		white-space: pre-wrap;
		overflow-wrap: anywhere;
	}
</style>
