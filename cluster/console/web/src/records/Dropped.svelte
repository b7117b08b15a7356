<!-- @component The latest late, unreadable and refused records, with their reasons. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { dateTime, moment } from '../lib/format';
	import { identities } from '../lib/identities';
	import { watch } from '../lib/poll.svelte';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { DroppedRecordJson, InspectableStepJson } from '../schema/node/v1/inspect_pb';
	import KeyLink from './KeyLink.svelte';
	import Record from './Record.svelte';

	const { job, steps }: { job: Job; steps: InspectableStepJson[] } = $props();

	const list = watch('InspectService/ListDropped', () => ({ name: job.name }), { every: 2000 });
	/** The records that are shown while somebody reads them. */
	let held = $state.raw<DroppedRecordJson[]>();
	const records = $derived(held ?? list.data?.records ?? []);
	const ids = $derived(identities(records.map(({ time }) => time)));
	const hold = () => (held = records);
</script>

<Card title="Dropped records" note="the latest 20 of each step and kind, since the latest restart">
	{#snippet tools()}
		<button class={{ primary: held }} disabled={records.length === 0} onclick={held ? () => (held = undefined) : hold}>
			{held ? 'Resume' : 'Pause'}
		</button>
	{/snippet}
	<Problem of={list} warnings={list.data?.notes} />
	{#if records.length > 0}
		<Scroll label="List of dropped records">
			<table onfocusin={hold} onpointerdown={hold}>
				<thead>
					<tr>
						<th class="time">Time</th><th class="step">Step</th><th class="kind">Kind</th><th class="step">Key</th><th>
							Reason and record
						</th>
					</tr>
				</thead>
				<tbody>
					{#each records as r, i (ids[i])}
						<tr data-testid="dropped">
							<td class="dim cut">{moment(r.time)}</td>
							<td class="cut" title={r.step}>{r.step}</td>
							<td>
								<span class="pill {r.diverted ? 'quiet' : 'bad'}">
									{r.kind?.replace('DROP_KIND_', '').toLowerCase()}
								</span>
							</td>
							<td class="cut"><KeyLink key={r.key} step={steps.find(({ name }) => name === r.step)?.stateStep} /></td>
							<td>
								<p class="wrap">
									{r.reason}
									<span class="dim">
										{[r.origin, r.diverted && 'not lost: it went on to a stream of its own'].filter(Boolean).join('; ')}
									</span>
								</p>
								<Record json={r.json} cut={r.cut} note={r.eventTime && `Event time ${dateTime(r.eventTime)}.`} />
							</td>
						</tr>
					{/each}
				</tbody>
			</table>
		</Scroll>
	{:else if list.data}
		<p class="empty">No record has been late, unreadable or refused.</p>
	{/if}
</Card>

<style>
	table {
		min-width: 860px;
		table-layout: fixed;
	}

	.time,
	.step {
		width: 150px;
	}

	.kind {
		width: 104px;
	}
</style>
