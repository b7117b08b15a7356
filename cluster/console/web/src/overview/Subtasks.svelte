<!-- @component The subtasks of a vertex, sorted by the server. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { amount, bytes, clock, dateTime, none, num, percent, subtaskName } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Pager from '../parts/Pager.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';

	const { job, vertex }: { job: Job; vertex: string } = $props();

	const size = 10;
	const columns = [
		{ title: 'Subtask', name: 'index', order: 'ORDER_INDEX', sort: 'ascending' },
		{ title: 'In/s', name: 'rate', order: 'ORDER_RATE', sort: 'descending' },
		{ title: 'Busy', name: 'busy', order: 'ORDER_BUSY', sort: 'descending' },
		{ title: 'Blocked', name: 'blocked', order: 'ORDER_BLOCKED', sort: 'descending' },
		{ title: 'State', name: 'state', order: 'ORDER_STATE', sort: 'descending' },
		{ title: 'Watermark', name: 'watermark', order: 'ORDER_WATERMARK', sort: 'ascending' },
	] as const;
	const order = $derived(columns.find(({ name }) => name === view.get('order'))?.order ?? 'ORDER_BUSY');

	let offset = $state(0);
	const page = watch('ConsoleService/ListSubtasks', () => ({ name: job.name, vertex, order, offset, limit: size }), {
		keep: true,
	});
</script>

<Problem of={page} />
<Scroll label="Subtasks">
	<table>
		<thead>
			<tr>
				{#each columns as column, i (column.name)}
					<th class={{ number: i > 0 }} aria-sort={column.order === order ? column.sort : undefined}>
						<a href={view.with({ order: column.name })} onclick={() => (offset = 0)}>{column.title}</a>
					</th>
				{/each}
			</tr>
		</thead>
		<tbody>
			{#each page.data?.subtasks ?? [] as s, i (i)}
				<tr>
					<th scope="row">{subtaskName('', s.index)} <span class="dim">{s.host}</span></th>
					<td class="number">{amount(s.inPerSecond)}</td>
					<td class="number">{percent(s.busy)}</td>
					<td class="number">{percent(s.blocked)}</td>
					<td class="number">{s.entries ? bytes(num(s.stateBytes) + num(s.spilledBytes)) : none}</td>
					<td class="number" title={dateTime(s.watermark)}>
						{s.ended ? 'ended' : s.silent ? 'idle' : clock(s.watermark)}
					</td>
				</tr>
			{/each}
		</tbody>
	</table>
</Scroll>
<Pager bind:offset {size} total={num(page.data?.total)} />

<style>
	a {
		color: inherit;
	}

	[aria-sort] {
		color: var(--ink);
	}

	[aria-sort='descending'] a::before {
		content: '↓ ' / '';
	}

	[aria-sort='ascending'] a::before {
		content: '↑ ' / '';
	}
</style>
