<!-- @component A sample of the records that a step emits. The list holds still while somebody reads it. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { amount, count, dateTime, preciseClock } from '../lib/format';
	import { poll } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import type { InspectableStepJson } from '../schema/node/v1/inspect_pb';
	import KeyLink from './KeyLink.svelte';
	import Record from './Record.svelte';
	import { tap, type Row } from './tap';

	const { job, step }: { job: Job; step: InspectableStepJson } = $props();

	const key = $derived(view.get('key'));
	const text = $derived(view.get('text'));
	let typedKey = $derived(key ?? '');
	let typedText = $derived(text ?? '');
	const tapped = poll(() => ({ name: job.name, step: step.name, key, text }), tap);

	let list = $state<HTMLElement>();
	/** The rows that are shown while the list holds still. */
	let held = $state.raw<Row[]>();
	const rows = $derived(held ?? tapped.data?.rows ?? []);

	// Another tap begins with an empty list.
	$effect(() => {
		if (!tapped.data) held = undefined;
	});

	function hold() {
		if (rows.length > 0) held = rows;
	}

	function resume() {
		held = undefined;
		list?.scrollTo(0, 0);
	}

	function filter(event: SubmitEvent) {
		event.preventDefault();
		view.go(view.with({ key: typedKey || undefined, text: typedText || undefined }));
	}

	const tally = $derived.by(() => {
		if (!tapped.data) return '';
		const { shown, examined, passed, restarts } = tapped.data;
		const parts = [
			`showed ${amount(shown)} of ${amount(passed)}`,
			text && `searched ${amount(examined)}`,
			restarts && `${count(restarts, 'restart')} meanwhile`,
		];
		return parts.filter(Boolean).join(', ');
	});
</script>

<Card title="Records of {step.name}" note={tally}>
	{#snippet tools()}
		<form class="row" onsubmit={filter}>
			{#if step.tapByKey || key !== undefined}
				<input bind:value={typedKey} aria-label="Key" placeholder={step.keyExample ?? 'Key'} spellcheck="false" />
			{/if}
			<input bind:value={typedText} aria-label="Text" placeholder="Text in the record" spellcheck="false" />
			<button>Filter</button>
		</form>
		<button class={['toggle', { primary: held }]} disabled={rows.length === 0} onclick={held ? resume : hold}>
			{held ? 'Resume' : 'Pause'}
		</button>
	{/snippet}
	<Problem of={tapped} warnings={tapped.data?.notes} />
	{#if rows.length > 0}
		<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
		<div
			bind:this={list}
			class="list"
			role="group"
			aria-label="Sample"
			tabindex="0"
			onfocusin={hold}
			onpointerdown={hold}
			onscroll={() => list?.scrollTop && hold()}
		>
			<table>
				<thead>
					<tr>
						<th class="time">Passed at</th>{#if step.tapByKey}<th class="key">Key</th>{/if}<th>Record</th>
					</tr>
				</thead>
				<tbody>
					{#each rows as row (row)}
						{#if row.record}
							{const { time, eventTime, subtask = 0, key, json, cut } = $derived(row.record)}
							<tr data-testid="record">
								<td class="dim"><code>{preciseClock(time)}</code></td>
								{#if step.tapByKey}<td class="cut"><KeyLink {key} step={step.stateStep} /></td>{/if}
								<td>
									<Record
										{json}
										{cut}
										note="Subtask {subtask}{eventTime ? `, event time ${dateTime(eventTime)}` : ''}."
									/>
								</td>
							</tr>
						{:else}
							<tr>
								<td class="notice warn" colspan={step.tapByKey ? 3 : 2}>
									The job has restarted here. Records above may repeat those below.
								</td>
							</tr>
						{/if}
					{/each}
				</tbody>
			</table>
		</div>
	{:else if tapped.data}
		<p class="empty">
			{tapped.data.passed ? 'No record has matched yet.' : 'Waiting for the step to emit a record.'}
			{#if text}Text is searched in a sample only; a key is compared with every record.{/if}
		</p>
	{/if}
</Card>

<style>
	.list {
		height: calc(100vh - 204px);
		min-height: 300px;
		overflow: auto;
		border-top: 1px solid var(--line);
	}

	table {
		min-width: 560px;
		table-layout: fixed;
	}

	td {
		padding-block: 3px;
	}

	.time {
		width: 120px;
	}

	.key {
		width: 160px;
	}

	input {
		width: 170px;
	}

	.toggle {
		justify-content: center;
		width: 76px;
	}
</style>
