<!-- @component The log entries about the job that the nodes still have. -->
<script lang="ts">
	import type { Job } from '../job/job';
	import { call } from '../lib/api';
	import { dateTime, preciseClock } from '../lib/format';
	import { poll } from '../lib/poll.svelte';
	import Card from '../parts/Card.svelte';
	import Problem from '../parts/Problem.svelte';
	import Scroll from '../parts/Scroll.svelte';
	import type { LogEntryJson } from '../schema/node/v1/node_pb';

	const { job }: { job: Job } = $props();

	interface Log {
		/** The latest first. */
		entries: LogEntryJson[];
		read?: Record<string, string>;
	}
	const kept = 500;
	const log = poll(
		() => (job.access.inspect ? job.name : undefined),
		async (name, signal, previous: Log | undefined): Promise<Log> => {
			const { entries = [], read } = await call('NodeService/ReadLogs', { name, read: previous?.read }, { signal });
			return { entries: [...entries.reverse(), ...(previous?.entries ?? [])].slice(0, kept), read };
		},
		{ every: 2000 },
	);
</script>

<Card title="Log" note="latest first">
	<Problem of={log} />
	{#if !job.access.inspect}
		<p class="empty">The log needs the right to inspect.</p>
	{:else if log.data?.entries.length === 0}
		<p class="empty">No running process has logged anything about this job.</p>
	{:else}
		<Scroll label="Entries of the log" height="420px">
			<ol class="padded">
				{#each log.data?.entries ?? [] as entry (entry)}
					<li class={['toned', { warn: entry.level === 'WARN', bad: entry.level === 'ERROR' }]}>
						<code class="dim" title={dateTime(entry.time)}>{preciseClock(entry.time)} {entry.node}</code>
						<code>{entry.text}</code>
					</li>
				{/each}
			</ol>
		</Scroll>
	{/if}
</Card>

<style>
	li {
		display: flex;
		gap: 10px;
	}

	.dim {
		white-space: nowrap;
	}
</style>
