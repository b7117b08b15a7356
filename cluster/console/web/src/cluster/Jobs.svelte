<!-- @component The jobs of the cluster with their verdicts, those in trouble first. -->
<script lang="ts">
	import { commandLine, type Access } from '../lib/command';
	import { age, amount, count, duration, exact, none, shorten } from '../lib/format';
	import { jobAddress } from '../lib/page';
	import { badgeOf, causeOf } from '../lib/verdict';
	import { view } from '../lib/view';
	import Card from '../parts/Card.svelte';
	import Command from '../parts/Command.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { GetClusterResponse_JobSummaryJson } from '../schema/node/v1/console_pb';

	const { access, jobs }: { access: Access; jobs: GetClusterResponse_JobSummaryJson[] } = $props();

	const troubled = $derived(jobs.filter(({ overview }) => causeOf(overview)).length);
</script>

<Card title="Jobs" note={troubled ? `${troubled} of ${jobs.length} in trouble` : ''}>
	{#if jobs.length > 0}
		<Scroll label="List of jobs">
			<table>
				<thead>
					<tr>
						<th>Job</th>
						<th>Verdict</th>
						<th class="number">Records/s</th>
						<th class="number">Lag</th>
						<th class="number">Checkpoint</th>
						<th class="number">Dropped</th>
						<th class="number">Runs on</th>
					</tr>
				</thead>
				<tbody>
					{#each jobs as { job = { }, overview = { } } (job.name)}
						{const { word, tone } = $derived(badgeOf(overview))}
						{const { readPerSecond, checkpointAgeSeconds: since, dropped } = $derived(overview.tiles ?? {})}
						{const lagSeconds = $derived(overview.tiles?.sourceLagSeconds ?? overview.tiles?.lagSeconds)}
						{const runs = $derived(job.state === 'STATE_RUNNING')}
						<tr data-testid="job">
							<th scope="row" class="cut name">
								<a href={jobAddress(job.name ?? '') + view.to('overview')} title={job.name}>{job.name}</a>
							</th>
							<td class="verdict">
								<div>
									<span><span class="pill {tone}">{word}</span></span>
									<span class="wrap">
										{overview.sentence}
										{#if tone === 'bad'}<span class="dim">{shorten(causeOf(overview)?.evidence ?? '', 160)}</span>{/if}
									</span>
								</div>
							</td>
							<td class="number">{overview.measuredSeconds ? amount(readPerSecond) : none}</td>
							<td class="number">{lagSeconds === undefined ? none : duration(lagSeconds)}</td>
							<td class="number">{since === undefined ? none : `${age(since)} ago`}</td>
							<td class={['number toned', { bad: dropped }]}>{dropped ? exact(dropped) : none}</td>
							<td class="number" title={job.nodes?.join(', ')}>{runs ? count(job.nodes?.length, 'node') : none}</td>
						</tr>
					{/each}
				</tbody>
			</table>
		</Scroll>
	{:else}
		<div class="padded stack">
			<p class="dim">The cluster has no job. Submit one:</p>
			<Command line={commandLine(access, ['submit'], ['FLOW'])} />
		</div>
	{/if}
</Card>

<style>
	tbody :is(th, td) {
		padding-block: 10px;
	}

	.name {
		max-width: 16em;
		font-weight: 600;
	}

	.verdict {
		width: 55%;
	}

	.verdict div {
		display: grid;
		grid-template-columns: 84px auto;
		align-items: baseline;
		gap: 8px;
	}
</style>
