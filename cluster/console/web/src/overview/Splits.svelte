<!-- @component The splits of a source, with the one that holds the watermark back. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { duration, exact, moment, none, num } from '../lib/format';
	import { watch } from '../lib/poll.svelte';
	import Pager from '../parts/Pager.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { ListSplitsResponse_SplitJson } from '../schema/node/v1/console_pb';

	const { job, step }: { job: Job; step: string } = $props();

	const size = 10;
	let offset = $state(0);
	const page = watch('ConsoleService/ListSplits', () => ({ name: job.name, step, offset, limit: size }), {
		every: 2000,
		keep: true,
	});

	function lagOf(split: ListSplitsResponse_SplitJson): string {
		if (split.finished) return 'finished';
		if (split.aheadSeconds) return `${duration(split.aheadSeconds)} ahead`;
		return split.lagSeconds === undefined ? none : duration(split.lagSeconds);
	}
</script>

<Problem of={page} />
{#if page.data?.checkpoint}
	<p class="dim">
		{exact(page.data.finished)} of {exact(page.data.total)} finished, as of checkpoint {page.data.checkpoint} at
		{moment(page.data.time)}
	</p>
	<Scroll label="Splits of {step}">
		<table>
			<thead><tr><th>Split</th><th class="number">Offset</th><th class="number">Lag</th></tr></thead>
			<tbody>
				{#each page.data.splits ?? [] as split, i (i)}
					<tr>
						<td class="wrap">
							<code>{split.name ?? split.id ?? `split ${offset + i + 1}`}</code>
							<span class="dim">{split.host}</span>
							{#if split.holdsWatermark}<span class="pill quiet">holds the watermark</span>{/if}
						</td>
						{#if split.position}
							<td class="number offset wrap">{split.position}</td>
						{:else}
							<td class="number cut offset" title={split.offset}><code>{split.offset ?? none}</code></td>
						{/if}
						<td class="number" title="Watermark: {moment(split.watermark)}">
							{lagOf(split)}
						</td>
					</tr>
				{/each}
			</tbody>
		</table>
	</Scroll>
	<Pager bind:offset {size} total={num(page.data.total)} />
{:else if page.data}
	<p class="dim padded">Splits are listed after the first checkpoint.</p>
{/if}

<style>
	p {
		padding-inline: 16px;
		font-size: 12px;
	}

	.offset {
		max-width: 12em;
	}

	.offset code {
		white-space: inherit;
	}
</style>
