<script lang="ts">
	import ClusterPage from './cluster/ClusterPage.svelte';
	import JobPage from './job/JobPage.svelte';
	import { jobName } from './lib/page';
	import { watch } from './lib/poll.svelte';
	import Problem from './parts/Problem.svelte';

	const access = watch('ConsoleService/GetAccess', () => ({}), { every: Infinity });
</script>

{#if !access.data}
	<main><Problem of={access} /></main>
{:else if jobName === undefined}
	<ClusterPage access={access.data} />
{:else}
	<JobPage name={jobName} access={access.data} />
{/if}
