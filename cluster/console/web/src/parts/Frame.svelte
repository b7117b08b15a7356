<!-- @component The header and footer of a page. It says how old the page is when the server stops answering. -->
<script lang="ts">
	import type { Snippet } from 'svelte';
	import { now } from '../lib/clock';
	import type { Access } from '../lib/command';
	import { capital, duration, inUTC, moment } from '../lib/format';
	import { address } from '../lib/page';
	import type { Poll } from '../lib/poll.svelte';
	import { view } from '../lib/view';
	import Problem from './Problem.svelte';

	interface Props {
		access: Access;
		/** The request that tells whether the page is up to date. */
		pulse: Poll<unknown>;
		/** The address below which metrics and profiles are, if there are any. */
		routes: string | undefined;
		heading: Snippet;
		navigation?: Snippet;
		tools?: Snippet;
		children: Snippet;
	}
	const { access, pulse, routes, heading, navigation, tools, children }: Props = $props();

	const age = $derived((now() - pulse.received) / 1000);
	const isStale = $derived(pulse.data !== undefined && (pulse.error !== undefined || age > 5));
	const release = $derived(/Flyball [^,]*/.exec(access.release ?? '')?.[0] ?? 'Flyball');
	const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
</script>

<header>
	<div class="bar">
		<div class="title">
			<img src={address('console/icon.svg')} alt="Flyball" width="24" height="24" />
			{@render heading()}
		</div>
		{@render navigation?.()}
		<div class="tools">
			{#if !access.operate}<span class="pill quiet" title={access.whyNoOperate}>Read-only</span>{/if}
			{@render tools?.()}
		</div>
	</div>
	{#if isStale || pulse.error}
		<p class="notice warn" data-testid="stale">
			<strong role="alert">{capital(pulse.error?.message ?? 'The server is slow to answer.')}</strong>
			{#if isStale}This is how it was {duration(Math.round(age))} ago, at {moment(pulse.received / 1000)}.{/if}
		</p>
	{/if}
</header>

<main class={['stack', { stale: isStale }]}>
	{#if pulse.isLoading}<Problem of={pulse} />{/if}{@render children()}
</main>

<footer class="dim">
	<span title={access.release}>{release}</span>
	<span>
		Times are in {inUTC() ? 'UTC' : zone}
		{#if zone !== 'UTC'}
			· <a href={view.with({ zone: inUTC() ? undefined : 'utc' })}>Use {inUTC() ? zone : 'UTC'}</a>
		{/if}
	</span>
	<span class="push"></span>
	{#if routes}
		<a href="{routes}metrics">Metrics</a>
		{#if access.inspect}<a href="{routes}debug/pprof/">Profiles</a>{/if}
	{/if}
	<a href={address('console/licenses.txt')}>Licenses</a>
</footer>

<style>
	:global(body) {
		display: flex;
		flex-direction: column;
		min-height: 100vh;
	}

	:global(html) {
		scroll-padding-top: 64px;
	}

	header {
		position: sticky;
		z-index: 3;
		top: 0;
		border-bottom: 1px solid var(--line);
		background: var(--card);
	}

	.bar,
	main,
	footer {
		width: 100%;
		max-width: 1720px;
		margin: 0 auto;
		padding: 0 20px;
	}

	.bar {
		display: flex;
		column-gap: 28px;
	}

	.title,
	.tools {
		display: flex;
		align-items: center;
		gap: 10px;
		height: 50px;
	}

	.title {
		min-width: 0;
		font-size: 15px;
		white-space: nowrap;
	}

	.tools {
		margin-left: auto;
	}

	.notice {
		text-align: center;
	}

	main {
		flex: 1;
		padding-top: 16px;
	}

	.stale {
		filter: grayscale(1);
	}

	footer {
		display: flex;
		flex-wrap: wrap;
		gap: 4px 16px;
		padding-block: 12px;
		font-size: 12px;
	}

	footer a {
		color: inherit;
		text-decoration: underline;
		text-decoration-color: var(--edge);
		text-underline-offset: 2px;
	}

	@media (max-width: 860px) {
		header {
			position: static;
		}

		.bar {
			flex-wrap: wrap;
			column-gap: 8px;
		}

		.title {
			flex: 1;
		}

		.bar,
		main,
		footer {
			padding-inline: 10px;
		}
	}
</style>
